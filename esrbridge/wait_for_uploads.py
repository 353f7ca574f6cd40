"""Waits for files that are still being written to a folder when a run begins."""

import fcntl
import os
import signal
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import typer

from shared.common.inboxes import INBOX_FOLDERS
from shared.config import BridgeConfig
from shared.formats.parsing.names import is_ignored_name

STABLE_SECONDS: Final = 10.0
"""An open file counts as complete after this long without changes, as some programs never close files."""

_POLL_INTERVAL_SECONDS: Final = 0.1


def wait_for_writers(folder: Path, config: BridgeConfig) -> None:
    """Block until no input file is still being written."""
    since = time.monotonic()
    seen: dict[Path, tuple[int, int]] = {}
    announced = False
    while growing := {path: _size_and_mtime(path) for path in _files(folder, config) if _is_open_for_writing(path)}:
        if growing != seen:
            seen, since = growing, time.monotonic()
        elif time.monotonic() - since >= STABLE_SECONDS:
            return
        if not announced:
            announced = True
            typer.echo(f"waiting for {min(growing).name}, which is still being written", err=True)
        time.sleep(_POLL_INTERVAL_SECONDS)


def _files(folder: Path, config: BridgeConfig) -> Iterator[Path]:
    for trust in config.trusts:
        for name in INBOX_FOLDERS.values():
            inbox = folder / trust.vpd / name
            if inbox.is_dir():
                yield from (path for path in inbox.iterdir() if not is_ignored_name(path.name) and path.is_file())


def _size_and_mtime(path: Path) -> tuple[int, int]:
    try:
        stat = path.stat()
    except FileNotFoundError:
        return (0, 0)
    return stat.st_size, stat.st_mtime_ns


def _is_open_for_writing(path: Path) -> bool:
    """Return whether a local process has the file open for writing, in which case a file lease is denied."""
    if not hasattr(fcntl, "F_SETLEASE"):  # Linux has it
        return False
    try:
        file = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
    except OSError:
        return False
    try:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # a concurrent open would otherwise kill us with SIGIO
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_UNLCK)
    except BlockingIOError:
        return True
    except OSError:  # owned by another user, or leases are unsupported
        return False
    finally:
        os.close(file)
    return False
