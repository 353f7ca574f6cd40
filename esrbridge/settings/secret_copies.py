"""Gives each service a folder with only the secrets that it uses, to be mounted in place of ``secrets``."""

import os
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Final, NoReturn

from pydantic import BaseModel

from shared.common.atomic_files import write_atomically
from shared.config import TrustConfig
from shared.config.loading import LoadedSettings, read_settings
from shared.config.named_files import FileKind
from shared.errors import ConfigurationError
from shared.settings.parts import split_config
from shared.settings.watching import list_secret_files, read_signatures

READERS: Final = ("ingest", "outbound", "console")
"""The other services use no secret that the settings name."""
MARKER: Final = ".copied-secrets"
"""Shows that a folder holds only copies, so that its files may be deleted."""
POLL_SECONDS: Final = 1.0
HANDOVER_SECONDS: Final = 60.0
"""How long a secret stays after the settings have dropped it, because the services take a moment to follow them."""


def copy_once(config: Path, target: Path) -> Mapping[str, list[str]]:
    """Bring each reader's folder up to date, and return its secrets. Raises ConfigurationError."""
    settings = read_settings(config)
    if settings.all_errors:
        raise ConfigurationError(f"the settings have errors. Run `esrbridge check {config.parent}`. Nothing was copied")
    _claim_folders(target)
    return _update_folders(settings, target, drops_unnamed=True)


def keep_copying(config: Path, target: Path, sleep: Callable[[float], None] = time.sleep) -> NoReturn:
    """Follow the settings and the secrets. While the settings have errors, the services may need their earlier ones."""
    _claim_folders(target)
    files = frozenset({config})
    while True:
        signatures = read_signatures(files)
        settings = read_settings(config)
        files = split_config(settings).files
        unchanged_seconds = 0.0
        while True:
            is_settled = unchanged_seconds >= HANDOVER_SECONDS and not settings.all_errors
            _update_folders(settings, target, drops_unnamed=is_settled)
            sleep(POLL_SECONDS)
            unchanged_seconds += POLL_SECONDS
            if read_signatures(files) != signatures:
                break


def _claim_folders(target: Path) -> None:
    folders = [target / service for service in READERS]
    for folder in folders:
        if folder.exists() and any(folder.iterdir()) and not (folder / MARKER).exists():
            raise ConfigurationError(f"{folder} has other files. Choose a new folder. Nothing was copied")
    for folder in folders:
        folder.mkdir(0o700, parents=True, exist_ok=True)


def _update_folders(settings: LoadedSettings, target: Path, *, drops_unnamed: bool) -> dict[str, list[str]]:
    source = settings.path.parent / FileKind.SECRET
    copied = {}
    for service in READERS:
        folder = target / service
        if not (folder / MARKER).exists():
            (folder / MARKER).touch()
        present = {path.relative_to(folder) for path in folder.rglob("*") if path.is_file()} - {Path(MARKER)}
        named = set(_list_names(settings, service))
        for name in present | named:
            content = _read_if_possible(source / name) if name in named or not drops_unnamed else None
            _update_copy(folder / name, content)
        copied[service] = sorted(name.as_posix() for name in named if (folder / name).exists())
    return copied


def _update_copy(path: Path, content: bytes | None) -> None:
    """An unchanged copy is not written again, because that would make its service reload."""
    if content is None:
        path.unlink(missing_ok=True)
    elif content != _read_if_possible(path):
        write_atomically(path, content)


def _read_if_possible(path: Path) -> bytes | None:
    try:
        return path.read_bytes()
    except OSError:  # the service that needs it reports it
        return None


def _list_names(settings: LoadedSettings, service: str) -> Iterator[Path]:
    """Yield the paths within ``secrets`` that a service reads."""
    folder = settings.path.parent.absolute()
    source = Path(os.path.normpath(folder / FileKind.SECRET))
    parts: list[BaseModel] = [settings.console] if settings.console and service == "console" else []
    for section in settings.sections:
        parts += _list_parts(section.trust)[service] if section.trust else ()
    for part in parts:
        for file in list_secret_files(part):
            path = Path(os.path.normpath(folder / file))
            if source in path.parents:
                yield path.relative_to(source)


def _list_parts(trust: TrustConfig) -> dict[str, tuple[BaseModel, ...]]:
    """Return the parts of a trust's settings whose secrets each service reads."""
    return {
        "ingest": (trust.esr, trust.lms, trust.posts, *trust.senders),
        "outbound": (trust.esr, trust.lms, trust.accounts),
        "console": trust.notify,
    }
