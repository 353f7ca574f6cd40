"""Helpers for managing server processes on Linux and macOS: ports, locks, PIDs and waiting."""

import fcntl
import os
import secrets
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from shared.errors import BackendUnavailableError

#: Stay below the ephemeral port ranges of Linux and macOS. Otherwise a client reconnecting to a stopped server could be
#: assigned the server's port and block it.
PORTS = range(20_000, 32_000)


def free_ports(count: int) -> list[int]:
    """Find and reserve ``count`` distinct free TCP ports on 127.0.0.1.

    Raises ``BackendUnavailableError`` if not enough are found in 1,000 attempts.
    """
    ports: list[int] = []
    for _ in range(1000):
        if len(ports) == count:
            return ports
        port = secrets.choice(PORTS)
        if _reserve_port(port):
            ports.append(port)
    raise BackendUnavailableError(f"No free TCP port between {PORTS.start} and {PORTS.stop} on 127.0.0.1.")


def _reserve_port(port: int) -> bool:
    """Reserve a port by putting it in TIME_WAIT, or return False if it is unavailable.

    A server takes seconds to start, during which another process could pick the same port. During TIME_WAIT (one minute
    on Linux), only sockets with SO_REUSEADDR can bind the port. Servers set that option, but this check does not.
    """
    with socket.socket() as listener:
        try:
            listener.bind(("127.0.0.1", port))
        except OSError:
            return False
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # Linux needs this on both sockets
        listener.listen()
        with socket.create_connection(("127.0.0.1", port)):
            listener.accept()[0].close()  # the side that closes first enters TIME_WAIT
    return True


def wait_until(ready: Callable[[], bool], seconds: float, interval: float = 0.05) -> bool:
    """Poll ``ready`` every ``interval`` seconds until it is true. Return False after ``seconds``."""
    deadline = time.monotonic() + seconds
    while not ready():
        if time.monotonic() >= deadline:
            return False
        time.sleep(interval)
    return True


def command_line(pid: int) -> str:
    """Return a process's command line, or an empty string if it has exited or is a zombie."""
    proc = Path("/proc") / str(pid) / "cmdline"
    if Path("/proc/self").exists():
        try:
            return proc.read_bytes().replace(b"\0", b" ").decode(errors="replace")
        except OSError:
            return ""
    result = subprocess.run(["/bin/ps", "-o", "command=", "-p", str(pid)], capture_output=True, text=True, check=False)  # noqa: S603
    return result.stdout.strip()


def read_pid(path: Path) -> int | None:
    """Return the PID from the first line of a PID file, or None if the file is missing or invalid."""
    try:
        return int(path.read_text().split("\n", 1)[0])
    except (FileNotFoundError, ValueError):
        return None


def terminate_process(pid: int, marker: str, signals: tuple[signal.Signals, ...], seconds: float) -> None:
    """Stop a process that is not our child: send each signal, ``seconds`` apart, then SIGKILL.

    Its command line must contain ``marker``, so that a reused PID is never signalled. Raises
    ``BackendUnavailableError`` if it survives SIGKILL.
    """
    for number in (*signals, signal.SIGKILL):
        if marker not in command_line(pid):
            return
        with suppress(ProcessLookupError):  # the process exited after the check
            os.kill(pid, number)
        if wait_until(lambda: marker not in command_line(pid), seconds):
            return
    raise BackendUnavailableError(f"Process {pid} did not exit. Stop it manually, then try again.")


@contextmanager
def locked(path: Path) -> Iterator[None]:
    """Hold an exclusive file lock, waiting for it if necessary. The OS releases it if the holder dies."""
    with path.open("a") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def last_lines(path: Path, count: int = 15) -> str:
    """Return the last lines of a log for an error message, or a note that there is no log."""
    if not path.exists():
        return f"(no log at {path})"
    return "\n".join(path.read_text(errors="replace").splitlines()[-count:])
