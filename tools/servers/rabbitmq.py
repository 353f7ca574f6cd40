"""Provides a local RabbitMQ: a configured URL, else a container, else a private node."""

import logging
import os
import secrets
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from shared.errors import BackendUnavailableError
from tools.servers.apt import install_rabbitmq
from tools.servers.docker import ContainerError, RunningContainer, container, is_docker_available
from tools.servers.rabbitmq_node import CONTROL_ENVIRONMENT, PrivateNode, is_broker_ready, running_node

IMAGE = "rabbitmq:4.2-alpine"

#: Install locations for Debian, Fedora and Homebrew. Checked before PATH, where Debian puts a wrapper that switches to
#: the system account.
SERVER_PATHS = (
    Path("/usr/lib/rabbitmq/bin/rabbitmq-server"),
    Path("/opt/homebrew/opt/rabbitmq/sbin/rabbitmq-server"),
    Path("/usr/local/opt/rabbitmq/sbin/rabbitmq-server"),
)

NOT_FOUND_MESSAGE = (
    "RabbitMQ not found. Provide its URL, start Docker, or install it (Debian and Ubuntu: apt-get install "
    "rabbitmq-server; macOS: brew install rabbitmq)."
)

_log = logging.getLogger(__name__)


class ContainerNode:
    """A containerised node whose data and port survive ``kill`` and ``start``."""

    def __init__(self, container: RunningContainer) -> None:
        self._container = container

    def kill(self) -> None:
        """Kill the node immediately to simulate a power failure."""
        self._container.handle.kill()
        self._container.handle.wait()

    def start(self) -> None:
        """Restart a killed node and wait until it accepts connections.

        Raises ``ContainerError`` on failure.
        """
        self._container.handle.start()
        self._container.wait_until_ready()

    def control(self, *arguments: str) -> str:
        """Run ``rabbitmqctl`` on the node and return its output. Raises CalledProcessError."""
        command = ["rabbitmqctl", *arguments]
        exit_code, output = self._container.handle.exec_run(command, environment=CONTROL_ENVIRONMENT)
        if exit_code:
            raise subprocess.CalledProcessError(exit_code, command, output)
        return str(output.decode())


@dataclass(frozen=True, slots=True)
class LocalRabbitMQ:
    """Connection details and controls for a RabbitMQ broker.

    ``url`` has the form ``amqp://user:password@host:port/`` and uses virtual host "/".

    ``origin`` is ``given``, ``docker`` or ``private``. Only ``private`` keeps its data after shutdown. A ``given``
    broker cannot be killed, restarted or controlled.
    """

    url: str = field(repr=False)
    origin: str
    node: PrivateNode | None = field(default=None, repr=False)
    container: ContainerNode | None = field(default=None, repr=False)

    def kill(self) -> None:
        """Kill the node abruptly, as a power cut would. For outage tests."""
        self._get_node().kill()

    def restart(self) -> None:
        """Restart a killed node with the same data and port, and wait until it is ready."""
        self._get_node().start()

    def control(self, *arguments: str) -> str:
        """Run ``rabbitmqctl`` on the node and return its output. Raises CalledProcessError."""
        return self._get_node().control(*arguments)

    def _get_node(self) -> PrivateNode | ContainerNode:
        node = self.node or self.container
        if node is None:
            raise BackendUnavailableError(f"Only a node started here can be controlled; this one is {self.origin}.")
        return node


@contextmanager
def rabbitmq(
    work_dir: Path, *, external_url: str | None = None, prefer_installed: bool = False
) -> Iterator[LocalRabbitMQ]:
    """Yield a RabbitMQ broker, and stop it on exit if it was started here.

    Uses ``external_url`` if given, then Docker if it is running, then a private node of the installed
    ``rabbitmq-server``. If ``prefer_installed`` is true, an installed server takes precedence over Docker.

    A private node keeps all its files in ``work_dir`` (created if missing), and any orphaned node there is stopped
    first. When running as root on Debian or Ubuntu, the package is installed if needed.

    Raises ``BackendUnavailableError`` if no broker can be started, or if another running process owns a node in
    ``work_dir``.
    """
    with ExitStack() as stack:
        yield _open(stack, work_dir, external_url, prefer_installed)


def _open(stack: ExitStack, work_dir: Path, external_url: str | None, prefer_installed: bool) -> LocalRabbitMQ:
    if external_url:
        return LocalRabbitMQ(external_url, "given")
    if not (prefer_installed and find_server()) and is_docker_available():
        password = secrets.token_urlsafe(18)
        env = {"RABBITMQ_DEFAULT_USER": "esrbridge", "RABBITMQ_DEFAULT_PASS": password}
        try:
            running = stack.enter_context(container(IMAGE, 5672, env, is_broker_ready))
            return LocalRabbitMQ(
                f"amqp://esrbridge:{password}@{running.host}:{running.port}/",
                "docker",
                container=ContainerNode(running),
            )
        except ContainerError as error:
            _log.warning("%s Falling back to a private node.", error)
    node = stack.enter_context(running_node(work_dir, _find_or_install(work_dir)))
    return LocalRabbitMQ(f"amqp://guest:guest@127.0.0.1:{node.port}/", "private", node)


def find_server(candidates: tuple[Path, ...] = SERVER_PATHS, path: str | None = None) -> Path | None:
    """Return the path of ``rabbitmq-server``, or None if it is not installed.

    ESRBRIDGE_RABBITMQ_SERVER overrides the search. ``path`` is the search path and defaults to PATH.
    """
    if override := os.environ.get("ESRBRIDGE_RABBITMQ_SERVER"):
        return Path(override)
    for candidate in candidates:
        if candidate.exists():
            return candidate
    search = path if path is not None else f"{os.environ.get('PATH', os.defpath)}:/usr/local/sbin:/usr/sbin"
    executable = shutil.which("rabbitmq-server", path=search)
    return Path(executable) if executable else None


def ensure_server(work_dir: Path) -> None:
    """Ensure that Docker or a RabbitMQ server is available, installing the server if necessary.

    Raises BackendUnavailableError with installation advice if that is not possible.
    """
    if not is_docker_available():
        _find_or_install(work_dir)


def _find_or_install(work_dir: Path) -> Path:
    server = find_server()
    apt_get = shutil.which("apt-get")
    if server is None and apt_get is not None and os.geteuid() == 0:
        work_dir.mkdir(parents=True, exist_ok=True)
        install_rabbitmq(Path(apt_get), work_dir / "apt.log")
        server = find_server()
    if server is None:
        raise BackendUnavailableError(NOT_FOUND_MESSAGE)
    return server
