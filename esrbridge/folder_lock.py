"""Lets one process at a time work on a folder. An open console gives way to commands.

Each process has its own broker and would miss another's messages. The operating system releases these locks however a
process ends.
"""

import fcntl
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import typer

from esrbridge.folder import SERVICES_ENV, STATE
from shared.errors import ConfigurationError

_WORK: Final = "lock"
"""Held by the process that works on the folder."""
_CONSOLE: Final = "console.lock"
"""Held for as long as a console is open."""
_WAITING: Final = "waiting.lock"
"""Shared by the commands that wait for the console to give way."""


@contextmanager
def lock_folder(folder: Path) -> Iterator[None]:
    """Lock a folder for a command. Raises ConfigurationError if another command has it and no console is open."""
    if (folder / SERVICES_ENV).exists():  # a command would otherwise start an empty bridge there
        raise ConfigurationError(f"{folder} has the settings of running services. Give the console's address instead")
    with _open_lock(folder, _WORK) as lock:
        if not _try_lock(lock, fcntl.LOCK_EX):
            if not _is_locked(folder, _CONSOLE, fcntl.LOCK_SH):
                raise ConfigurationError(f"another command is using {folder}. Try again when it has finished")
            with _open_lock(folder, _WAITING) as waiting:
                fcntl.flock(waiting, fcntl.LOCK_SH)
                typer.echo("waiting for the console to finish its current work", err=True)
                fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@contextmanager
def register_console(folder: Path) -> Iterator[None]:
    """Make commands wait for the folder instead of failing. Raises ConfigurationError if a console is already open."""
    with _open_lock(folder, _CONSOLE) as lock:
        if not _try_lock(lock, fcntl.LOCK_EX):
            raise ConfigurationError(f"a console is already open for {folder}. Use the latest link in its terminal")
        yield


@contextmanager
def try_lock_for_console(folder: Path) -> Iterator[bool]:
    """Lock the folder unless a command uses it or waits for it. Yield whether it was locked."""
    with _open_lock(folder, _WORK) as lock:
        yield not is_command_waiting(folder) and _try_lock(lock, fcntl.LOCK_EX)


def is_command_waiting(folder: Path) -> bool:
    """Return whether a command waits for the console to give way."""
    return _is_locked(folder, _WAITING, fcntl.LOCK_EX)


@contextmanager
def _open_lock(folder: Path, name: str) -> Iterator[int]:
    (folder / STATE).mkdir(parents=True, exist_ok=True)
    with (folder / STATE / name).open("a+") as file:
        yield file.fileno()


def _is_locked(folder: Path, name: str, mode: int) -> bool:
    with _open_lock(folder, name) as lock:
        return not _try_lock(lock, mode)


def _try_lock(lock: int, mode: int) -> bool:
    try:
        fcntl.flock(lock, mode | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True
