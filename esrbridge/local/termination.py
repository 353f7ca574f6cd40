"""Cleans up after a process that is ended from outside: before it exits if the signal can be caught, else after."""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

SIGNALS: Final = (signal.SIGTERM, signal.SIGHUP)

_WATCH: Final = 'exec 3<&0; (read -r stage; [ "$stage" = started ] && read -r _ || exec "$@" "$stage") <&3 &'
"""Runs its arguments unless it reads two lines. A waiting shell costs nothing, where Python would slow each command."""


class SignalCleanup:
    """Calls ``clean_up`` on SIGTERM or SIGHUP, and then lets the signal end the process.

    The stack is not unwound, which could take longer than a scheduler waits. A signal that the program handles or
    ignores, as under ``nohup``, is left alone.
    """

    def __init__(self, clean_up: Callable[[], None]) -> None:
        self._clean_up = clean_up
        self._is_deferred = False
        self._received = 0

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Handle the signals until the context exits. Only the main thread can."""
        is_main = threading.current_thread() is threading.main_thread()
        numbers = [number for number in SIGNALS if is_main and signal.getsignal(number) == signal.SIG_DFL]
        for number in numbers:
            signal.signal(number, self._handle)
        try:
            yield
        finally:
            for number in numbers:
                if signal.getsignal(number) == self._handle:
                    signal.signal(number, signal.SIG_DFL)

    @contextmanager
    def deferred(self) -> Iterator[None]:
        """Postpone a signal until the context exits."""
        self._is_deferred = True
        try:
            yield
        finally:
            self._is_deferred = False
            if self._received:
                self._handle(self._received)

    def _handle(self, number: int, *_: object) -> None:
        self._received = number
        if self._is_deferred:
            return
        self._is_deferred = True
        try:
            self._clean_up()
        finally:
            signal.signal(number, signal.SIG_DFL)
            signal.raise_signal(number)
            os._exit(128 + number)  # a container's first process is immune to that


class Watchdog:
    """Runs ``python -m module argument STAGE`` if it is closed, or this process dies, before it is dismissed.

    ``STAGE`` is ``started`` after ``report_started``, and empty before.
    """

    def __init__(self, module: str, argument: str) -> None:
        reader, writer = os.pipe()
        self._pipe = os.fdopen(writer, "wb", buffering=0)
        self._has_started = False
        with os.fdopen(reader, "rb") as stdin:
            subprocess.run(  # noqa: S603
                ["/bin/sh", "-c", _WATCH, "esrbridge-watchdog", sys.executable, "-m", module, argument],
                stdin=stdin,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                cwd=Path(__file__).parents[2],
                start_new_session=True,  # a scheduler signals the whole process group
                check=True,
            )

    def report_started(self) -> None:
        """Record that start-up has finished."""
        self._has_started = True
        self._send(b"started\n")

    def dismiss(self) -> None:
        """End the watchdog. After an unfinished start-up it stays, because a server may still appear."""
        if self._has_started:
            self._send(b"\n")

    def close(self) -> None:
        """Let the watchdog act, unless it was dismissed."""
        self._pipe.close()

    def _send(self, line: bytes) -> None:
        with suppress(BrokenPipeError):  # somebody ended the watchdog
            self._pipe.write(line)
