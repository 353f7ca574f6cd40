"""Provides a local PostgreSQL: a configured URL, else a container, else the one in a Python wheel."""

import logging
import secrets
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from esrbridge.local.cluster import running_cluster

IMAGE = "postgres:17-alpine"

#: PostgreSQL's SSLRequest message. A running server replies with S or N.
_SSL_REQUEST = bytes.fromhex("0000000804d2162f")

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class LocalPostgres:
    """Connection details for a PostgreSQL server.

    ``url`` is a superuser URL of the form ``postgresql://user:password@host:port/dbname``, suitable for psql, libpq and
    asyncpg. For SQLAlchemy, use ``make_url(url).set(drivername="postgresql+asyncpg")``. Servers started here use TCP
    and require a password (scram-sha-256) for every role, including the superuser. An external URL is passed through
    unchanged.

    ``origin`` is ``given``, ``docker`` or ``wheel``. Only ``wheel`` keeps its data after shutdown.
    """

    url: str = field(repr=False)
    origin: str


@contextmanager
def postgres(data_dir: Path, *, external_url: str | None = None, prefer_wheel: bool = False) -> Iterator[LocalPostgres]:
    """Yield a PostgreSQL server, and stop it on exit if it was started here.

    Uses ``external_url`` if given. Otherwise uses Docker if it is running and ``prefer_wheel`` is false. The fallback
    is the wheel's PostgreSQL, which stores its data in ``data_dir`` (created if missing).

    Processes that use the same ``data_dir`` share one server, and the last to exit stops it, even if it is
    killed. A server that is orphaned nevertheless is restarted.

    Raises ``BackendUnavailableError`` if no server can be started.
    """
    with ExitStack() as stack:
        yield _open(stack, data_dir, external_url, prefer_wheel)


def _open(stack: ExitStack, data_dir: Path, external_url: str | None, prefer_wheel: bool) -> LocalPostgres:
    from tools.servers.docker import ContainerError, container, is_docker_available  # noqa: PLC0415

    if external_url:
        return LocalPostgres(external_url, "given")
    if not prefer_wheel and is_docker_available():
        password = secrets.token_urlsafe(18)
        try:
            running = stack.enter_context(container(IMAGE, 5432, {"POSTGRES_PASSWORD": password}, _is_responding))
            return LocalPostgres(f"postgresql://postgres:{password}@{running.host}:{running.port}/postgres", "docker")
        except ContainerError as error:
            _log.warning("%s Falling back to the PostgreSQL in the wheel.", error)
    return LocalPostgres(stack.enter_context(running_cluster(data_dir)), "wheel")


def _is_responding(host: str, port: int) -> bool:
    try:
        with socket.create_connection((host, port), timeout=2) as connection:
            connection.sendall(_SSL_REQUEST)
            return connection.recv(1) in {b"S", b"N"}
    except OSError:
        return False
