"""Finds the new and changed files of an inbound folder, which may hold years of old ones."""

import heapq
import os
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from time import monotonic
from typing import Final, NamedTuple

from shared.formats.parsing.names import is_ignored_name

RELIST_SECONDS: Final = 300.0
"""Overwriting a file in place does not change its folder, so an unchanged folder is still listed this often."""

WATCHED_FILES: Final = 5
"""This many of the newest files are checked in every scan. An export with a fixed name is among them."""

MTIME_RESOLUTION_SECONDS: Final = 2.0
"""On the coarsest file systems, two changes within this time may leave a folder with the same timestamp."""


class Signature(NamedTuple):
    """The values that change when a file does."""

    size: int
    mtime_ns: int


@dataclass(frozen=True, slots=True)
class _IdleListing:
    """A listing that found nothing new. ``newest`` has the watched files by path."""

    at: float
    newest: Mapping[str, Signature]


class InboxFolder:
    """One folder, and the files in it that are known to be ingested."""

    def __init__(self, path: Path, timer: Callable[[], float] = monotonic) -> None:
        self.path = path
        self._timer = timer
        self.ingested: dict[str, Signature] = {}
        """By file name."""
        self._version: tuple[int, ...] = ()
        self._version_since = 0.0
        self._idle: _IdleListing | None = None

    def poll(self) -> dict[str, Signature]:
        """Like ``list_new``, but skip the listing while the folder and its newest files are unchanged."""
        try:
            stat = self.path.stat()
        except FileNotFoundError:
            return self._list_files()
        now = self._timer()
        version = (stat.st_ino, stat.st_mtime_ns, stat.st_ctime_ns)
        if version != self._version:
            self._version, self._version_since = version, now
        elif self._is_idle(now):
            return {}
        self._idle = None
        files = self._list_files()
        new = self._select_new(files)
        # Timed by our own clock, because a file server's may differ.
        if not new and now - self._version_since > MTIME_RESOLUTION_SECONDS:
            newest = heapq.nlargest(WATCHED_FILES, files, key=lambda name: files[name].mtime_ns)
            self._idle = _IdleListing(now, {str(self.path / name): files[name] for name in newest})
        return new

    def list_new(self) -> dict[str, Signature]:
        """Return the files that are not known to be ingested as they are now, by name. Raises OSError."""
        new = self._select_new(self._list_files())
        if new:
            self._idle = None
        return new

    def _is_idle(self, now: float) -> bool:
        idle = self._idle
        if idle is None or now - idle.at >= RELIST_SECONDS:
            return False
        return all(_read_signature(path) == signature for path, signature in idle.newest.items())

    def _select_new(self, files: Mapping[str, Signature]) -> dict[str, Signature]:
        for name in set(self.ingested).difference(files):
            self.ingested.pop(name, None)
        return {name: signature for name, signature in files.items() if self.ingested.get(name) != signature}

    def _list_files(self) -> dict[str, Signature]:
        try:
            with os.scandir(self.path) as entries:
                found = [entry for entry in entries if _is_file(entry)]
        except FileNotFoundError:
            if self.path.is_symlink():  # its share is not mounted. A folder that is simply absent is not in use
                raise
            return {}
        files = {}
        for entry in found:
            if entry.name in self.ingested or not is_ignored_name(entry.name):
                signature = _read_signature(entry.path)
                if signature is not None:
                    files[entry.name] = signature
        return files


def _is_file(entry: os.DirEntry[str]) -> bool:
    """Only pathlib handles every kind of broken link without raising."""
    return Path(entry).is_file() if entry.is_symlink() else entry.is_file()


def _read_signature(path: str) -> Signature | None:
    try:
        stat = os.stat(path)  # noqa: PTH116 - building a Path costs more than the call
    except FileNotFoundError:
        return None
    return Signature(stat.st_size, stat.st_mtime_ns)
