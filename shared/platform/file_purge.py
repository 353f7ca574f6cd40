"""Lists and deletes the files in a trust's folders whose retention has ended."""

from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path

from shared.errors import StorageUnavailableError
from shared.formats.parsing.names import is_ignored_name
from shared.network.transport.local import translate_storage_errors


def list_files(folders: Iterable[Path]) -> dict[Path, int]:
    """Return the size of each complete file in these folders. Raises StorageUnavailableError."""
    sizes = {}
    with translate_storage_errors():
        for path in (path for folder in folders if folder.is_dir() for path in folder.iterdir()):
            if path.is_file() and not is_ignored_name(path.name):
                with suppress(FileNotFoundError):
                    sizes[path] = path.stat().st_size
    return sizes


def delete_files(paths: Iterable[Path], is_expired: Callable[[Path], bool]) -> int:
    """Delete the expired files, and return their number.

    Raises StorageUnavailableError, after trying all the others, if one cannot be read or deleted.
    """
    deleted, failures = 0, []
    for path in paths:
        try:
            before = _read_signature(path)
            if is_expired(path) and _read_signature(path) == before:  # it may have been replaced while it was read
                path.unlink()
                deleted += 1
        except FileNotFoundError:
            continue
        except OSError as error:
            failures.append(f"{path.parent}: {error.strerror}")
    if failures:
        raise StorageUnavailableError(f"expired files that could not be deleted: {len(failures)} ({failures[0]})")
    return deleted


def _read_signature(path: Path) -> tuple[int, int, int]:
    stat = path.stat()
    return stat.st_ino, stat.st_size, stat.st_mtime_ns
