"""Runs PostgreSQL and RabbitMQ in containers when Docker is available.

Requires testcontainers, which is a development dependency.
"""

import logging
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from esrbridge.local.processes import free_ports, wait_until
from shared.errors import BackendUnavailableError

if TYPE_CHECKING:
    from testcontainers.core.docker_client import DockerClient

#: Timeout for pinging Docker. An engine that responds more slowly would be too slow for tests.
PING_SECONDS = 1.0
#: Timeout for a container to become ready, excluding the image pull.
START_SECONDS = 60.0

_log = logging.getLogger(__name__)


class ContainerError(BackendUnavailableError):
    """Docker is running but the container did not start: image unavailable, disk full or permission denied."""

    code = "CONTAINER"


def is_docker_available() -> bool:
    """Return whether a Docker engine is usable. Takes about a second at most and prints nothing.

    Follows DOCKER_HOST and the current Docker context. An engine reached other than by socket or TCP (ssh, named pipe)
    was set up deliberately, so it is assumed to be running.
    """
    import http.client  # noqa: PLC0415 - a folder's commands need no Docker

    if find_spec("testcontainers") is None:
        return False
    # Imported lazily because it takes half a second to load and is absent from production images.
    from testcontainers.core.docker_client import get_docker_host  # noqa: PLC0415

    address = urlsplit(get_docker_host() or "unix:///var/run/docker.sock")
    if address.scheme not in {"unix", "tcp", "http"}:
        return True
    try:
        with _connect(address.scheme, address.path, address.hostname, address.port) as connection:
            connection.sendall(b"GET /_ping HTTP/1.0\r\nHost: docker\r\n\r\n")
            response = http.client.HTTPResponse(connection)
            response.begin()
            return response.status == http.HTTPStatus.OK
    except (OSError, http.client.HTTPException):
        return False


def _connect(scheme: str, path: str, host: str | None, port: int | None) -> socket.socket:
    if scheme != "unix":
        return socket.create_connection((host or "127.0.0.1", port or 2375), timeout=PING_SECONDS)
    connection = socket.socket(socket.AF_UNIX)
    connection.settimeout(PING_SECONDS)
    try:
        connection.connect(path)
    except OSError:
        connection.close()
        raise
    return connection


@dataclass(frozen=True, slots=True)
class RunningContainer:
    """A container and the address of its published port.

    ``handle`` is the Docker SDK container object.
    """

    image: str
    host: str
    port: int
    handle: Any
    ready: Callable[[str, int], bool]

    def wait_until_ready(self) -> None:
        """Raise ``ContainerError`` if the server in the container does not respond in time."""
        if not wait_until(lambda: self.ready(self.host, self.port), START_SECONDS):
            raise ContainerError(
                f"{self.image} did not respond on {self.host}:{self.port} within {START_SECONDS:.0f} s."
            )


def choose_interface(client: "DockerClient") -> str:
    """Return the IP address to publish ports on: loopback if reachable, otherwise "" (all interfaces)."""
    from testcontainers.core.config import ConnectionMode  # noqa: PLC0415

    is_local = client.get_connection_mode() is ConnectionMode.docker_host and client.host() in {
        "localhost",
        "127.0.0.1",
    }
    return "127.0.0.1" if is_local else ""


@contextmanager
def container(
    image: str, port: int, env: dict[str, str], ready: Callable[[str, int], bool]
) -> Iterator[RunningContainer]:
    """Run ``image`` for the duration of the context, with its ``port`` published.

    ``ready(host, port)`` is polled until it returns true. The container and its data are removed on exit. Raises
    ``ContainerError`` if the container does not start or become ready.
    """
    from docker.errors import DockerException  # type: ignore[import-untyped]  # noqa: PLC0415
    from requests import RequestException  # noqa: PLC0415
    from testcontainers.core.container import DockerContainer  # noqa: PLC0415

    # All testcontainers exceptions derive from RuntimeError.
    failures = (DockerException, RequestException, OSError, RuntimeError)
    try:
        running = DockerContainer(image, env=env)
        # Bind a fixed port, because one assigned by Docker would change on restart. with_bind_ports() cannot specify an
        # interface.
        binding: Any = (choose_interface(running.get_docker_client()), free_ports(1)[0])
        running.ports[f"{port}/tcp"] = binding
    except failures as error:
        raise ContainerError(f"The Docker engine did not respond: {type(error).__name__}.") from error
    try:
        try:
            running.start()
            host, host_port = running.get_container_host_ip(), running.get_exposed_port(port)
        except failures as error:
            raise ContainerError(
                f"Docker could not start {image}: {type(error).__name__}. Check that the image is available."
            ) from error
        started = RunningContainer(image, host, host_port, running.get_wrapped_container(), ready)
        started.wait_until_ready()
        _log.info("container ready", extra={"image": image, "port": host_port})
        yield started
    finally:
        running.stop()
