"""Keeps the simulators' SQLite files open between transactions, because a new connection parses the whole schema.

A connection is used again only if nothing else has written its file since. So a test may still replace the file.
"""

import os
import threading
import time
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from sqlite3 import Connection

import pytest

from sandbox import database

MAX_IDLE = 32

_open_as_in_production = database._open
_idle = {}
_idle_lock = threading.Lock()


@dataclass
class _OpenFile:
    connection: Connection
    stack: ExitStack
    version: tuple[int, ...] | None = None


@pytest.fixture(autouse=True, scope="module")
def _kept_simulator_files():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(database, "_open", _lend)
        yield
    while _idle:
        _idle.popitem()[1].stack.close()


@contextmanager
def _lend(state):
    file = _take_idle(state) or _open_file(state)
    try:
        yield file.connection
    except BaseException:
        file.stack.close()
        raise
    _backdate(state)
    file.version = _read_version(state)
    with _idle_lock:
        if state in _idle:  # another thread had the file open too
            _idle.pop(state).stack.close()
        _idle[state] = file
        if len(_idle) > MAX_IDLE:
            _idle.pop(next(iter(_idle))).stack.close()


def _open_file(state):
    stack = ExitStack()
    return _OpenFile(stack.enter_context(_open_as_in_production(state)), stack)


def _take_idle(state):
    with _idle_lock:
        file = _idle.pop(state, None)
    if file is None or file.version == _read_version(state):
        return file
    file.stack.close()
    return None


def _backdate(state):
    """Make the next write change the file's time, even if the file system's clock has not ticked by then."""
    earlier = time.time() - 10
    with suppress(FileNotFoundError):
        os.utime(state, (earlier, earlier))


def _read_version(state):
    with suppress(FileNotFoundError):
        status = Path(state).stat()
        return (status.st_ino, status.st_size, status.st_mtime_ns)
    return None
