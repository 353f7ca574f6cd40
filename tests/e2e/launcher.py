"""Forks a stack's processes from an interpreter that has already imported their code, which is most of a start.

The interpreter runs this file as a script, in the folder of the release. It answers one request on each line.
"""

import gc
import json
import os
import runpy
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace
from typing import Any

POLL_SECONDS = 0.05
LAZY_LIBRARIES = ("anyio._backends._asyncio", "httpcore2", "pydantic.v1", "uvicorn.protocols.http.auto")
"""Every service imports these when it first needs them."""


class Launcher:
    """An interpreter with the services of the release in ``code``."""

    def __init__(self, python: str, code: Path) -> None:
        environment = os.environ | {"PYTHONDONTWRITEBYTECODE": ""}
        self._interpreter = subprocess.Popen(
            [python, __file__], cwd=code, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        self._lock = threading.Lock()

    def start(self, arguments: Sequence[str], environment: Mapping[str, str], log: Path) -> "ForkedProcess":
        """Start the equivalent of ``python -m ARGUMENTS``."""
        return ForkedProcess(self, self.request(arguments=arguments, environment=environment, log=str(log)))

    def request(self, **fields: Any) -> Any:
        with self._lock:
            self._interpreter.stdin.write(f"{json.dumps(fields)}\n".encode())
            self._interpreter.stdin.flush()
            answer = self._interpreter.stdout.readline()
        assert answer, "the launcher has ended: see its traceback"
        return json.loads(answer)

    def close(self) -> None:
        self._interpreter.communicate()


class ForkedProcess:
    """What a stack uses of ``subprocess.Popen``. Only the launcher can learn that its child has ended."""

    def __init__(self, launcher: Launcher, pid: int) -> None:
        self._launcher = launcher
        self.pid = pid
        self.returncode: int | None = None

    def poll(self) -> int | None:
        if self.returncode is None:
            self.returncode = self._launcher.request(poll=self.pid)
        return self.returncode

    def wait(self, timeout: float = float("inf")) -> None:
        deadline = time.monotonic() + timeout
        while self.poll() is None:
            if time.monotonic() > deadline:
                raise subprocess.TimeoutExpired(str(self.pid), timeout)
            time.sleep(POLL_SECONDS)

    def send_signal(self, number: int) -> None:
        if self.poll() is None:
            os.kill(self.pid, number)

    def terminate(self) -> None:
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


def _import_services() -> None:
    patch = SimpleNamespace(setattr=lambda target, name, value, **_: setattr(target, name, value))
    import_module("tests.support.lazy_routes").analyse_routes_on_first_use(patch)
    for library in LAZY_LIBRARIES:
        with suppress(ImportError):
            import_module(library)
    import_module("shared.platform.service.runtime")
    for service in import_module("shared.db.releases").SERVICES:
        import_module(f"services.{service}.main")
        del sys.modules[f"services.{service}.main"]  # it is run again as `__main__`
    with suppress(ModuleNotFoundError):  # an earlier release's entry points import everything themselves
        import_module("shared.platform.features.declaration").load_services()


def _serve_requests() -> dict[str, Any]:
    """Return only in a child, with the request that started it."""
    exit_codes = {}
    for request in map(json.loads, sys.stdin):
        if pid := request.get("poll"):
            if pid not in exit_codes and (ended := os.waitpid(pid, os.WNOHANG))[0]:
                exit_codes[pid] = os.waitstatus_to_exitcode(ended[1])
            answer = exit_codes.get(pid)
        elif not (answer := os.fork()):
            return request
        os.write(sys.stdout.fileno(), f"{json.dumps(answer)}\n".encode())
    raise SystemExit


def _run_module(arguments: list[str], environment: dict[str, str], log: str) -> None:
    with Path(log).open("ab") as output, Path(os.devnull).open("rb") as nothing:
        for number, file in enumerate((nothing, output, output)):
            os.dup2(file.fileno(), number)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = arguments
    runpy.run_module(arguments[0], run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    sys.path[:1] = [str(Path.cwd()), str(Path(__file__).parents[2])]
    gc.disable()
    _import_services()
    gc.freeze()
    gc.enable()
    _run_module(**_serve_requests())
