"""Fixtures for connections: real servers, and a collector and a deliverer on a real database."""

import logging
import os
import secrets
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import asyncssh
import pytest
import structlog
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.embedded import as_role
from services.ingest.arrival.archive import Archive
from services.ingest.arrival.collector import FileCollector
from services.ingest.arrival.inbox_scanner import InboxScanner
from services.ingest.non_staff.files import NonStaffFileSource
from services.outbound.delivery import FileDeliverer
from shared.common.clock import FixedClock
from shared.common.config_types.connections import Connection
from shared.config import BridgeConfig
from shared.config.lms import LmsSettings
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.network.transport.poller import PollSettings
from tests.integration.network.transport.servers import SERVERS, Server, ftps, make_key, openssh
from tests.support.trust_settings import build_trust_config

CLOCK = FixedClock(datetime(2026, 3, 3, 6, tzinfo=UTC))


BIG = secrets.token_bytes(1_000_000)


NAME = "CS_999_CST_CSF_20260302_00000001.DAT"


class ManualClock:
    """A clock that only the test moves."""

    def __init__(self) -> None:
        self.seconds = 1000.0

    def __call__(self) -> float:
        return self.seconds


@pytest.fixture(autouse=True)
def logs_of_every_level() -> Iterator[None]:
    """Reset logging before and after each test, whatever earlier tests configured."""
    structlog.reset_defaults()
    yield
    structlog.reset_defaults()
    logging.getLogger().handlers.clear()


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, Server]]:
    with (
        openssh(tmp_path_factory.mktemp("sshd")) as ssh,
        ftps(tmp_path_factory.mktemp("ftpd")) as ftp,
        SERVERS["folder"](tmp_path_factory.mktemp("share")) as share,
    ):
        yield {"sftp": ssh, "ftps": ftp, "folder": share}


@pytest.fixture(params=["sftp", "ftps", "folder"])
def server(request: pytest.FixtureRequest, servers: dict[str, Server]) -> Server:
    return servers[request.param]


@pytest.fixture
def ssh(servers: dict[str, Server]) -> Server:
    return servers["sftp"]


@pytest.fixture
def now() -> ManualClock:
    return ManualClock()


@pytest.fixture
def vpd() -> str:
    """A VPD unique to this test; its remote folders are named after it."""
    return secrets.token_hex(6)


@pytest.fixture
def files(tmp_path: Path) -> Path:
    return tmp_path / "files"


EngineFactory = Callable[..., AsyncEngine]


@pytest.fixture
async def engine_of(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[EngineFactory]:
    """A factory for an engine with a service's own login; ``""`` gives the administrator's."""
    opened: list[AsyncEngine] = []

    def engine(service: str, pool: int = 10) -> AsyncEngine:
        url = as_role(module_database, service, passwords[service]) if service else module_database
        opened.append(make_engine(url, name="test", pool=pool))
        return opened[-1]

    yield engine
    for opened_engine in opened:
        await opened_engine.dispose()


def config(connections: Mapping[str, Connection], folder: str = "esr") -> BridgeConfig:
    """Build a configuration with these connections. VPD validation is bypassed so that each test has unique ones."""
    trusts = []
    for vpd, connection in connections.items():
        trust = build_trust_config(vpd="999").model_copy(update={"vpd": vpd})
        update = {"esr": connection} if folder == "esr" else {"lms": LmsSettings(connection=connection)}
        trusts.append(trust.model_copy(update=update))
    return BridgeConfig(trusts=(build_trust_config(vpd="998"),)).model_copy(update={"trusts": tuple(trusts)})


def work(service: str, engine: AsyncEngine) -> UnitOfWorkFactory:
    return UnitOfWorkFactory(service, engine, MemoryBroker(), CLOCK)


CollectorFactory = Callable[..., FileCollector]


DelivererFactory = Callable[..., FileDeliverer]


@pytest.fixture
def inbox_scanner(engine_of: EngineFactory, files: Path, vpd: str) -> InboxScanner:
    sources = {(vpd, folder): NonStaffFileSource() for folder in ("esr", "lms")}
    return InboxScanner(work("ingest", engine_of("ingest")), sources, files, Archive(files / "archive"), 0)


@pytest.fixture
def collector(
    engine_of: EngineFactory, files: Path, vpd: str, now: ManualClock, inbox_scanner: InboxScanner
) -> CollectorFactory:
    def make(connection: Connection, *, settle: float = 0, folder: str = "esr", **others: Connection) -> FileCollector:
        bridge_config = config({vpd: connection} | others, folder)
        return FileCollector(
            work("ingest", engine_of("ingest")),
            bridge_config,
            files,
            settle,
            inbox_scanner.would_overwrite,
            PollSettings(clock=now),
        )

    return make


@pytest.fixture
def deliverer(engine_of: EngineFactory, files: Path, vpd: str, now: ManualClock) -> DelivererFactory:
    def make(connection: Connection, *, folder: str = "esr", **others: Connection) -> FileDeliverer:
        bridge_config = config({vpd: connection} | others, folder)
        return FileDeliverer(work("outbound", engine_of("outbound")), bridge_config, files, PollSettings(clock=now))

    return make


async def run_until_idle(job: FileCollector | FileDeliverer) -> None:
    """Run a task until it has nothing to do, as one-shot mode does."""
    while await job.run():
        pass


def names(folder: Path) -> list[str]:
    return sorted(path.name for path in folder.iterdir()) if folder.exists() else []


def files_transferred(job: str, vpd: str, *replicas: FileCollector | FileDeliverer) -> float:
    labels = {"job": job, "vpd": vpd, "folder": "esr"}
    registries = [replica._work.metrics.registry for replica in replicas]
    return sum(registry.get_sample_value("esrbridge_connection_files_total", labels) or 0 for registry in registries)


def write_files(folder: Path, **contents: bytes) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for name, content in contents.items():
        (folder / f"{name}.DAT").write_bytes(content)


@asynccontextmanager
async def revoked(admin: AsyncEngine, privilege: str, role: str) -> AsyncIterator[None]:
    """Temporarily revoke a privilege, so that one statement really fails as it would in a crash."""
    async with admin.begin() as connection:
        await connection.execute(text(f"REVOKE {privilege} FROM {role}"))
    try:
        yield
    finally:
        async with admin.begin() as connection:
            await connection.execute(text(f"GRANT {privilege} TO {role}"))


class FaultySftpServer(asyncssh.SFTPServer):
    """A misbehaving SFTP server. Certain file names trigger further faults."""

    async def scandir(self, path: bytes) -> AsyncIterator[asyncssh.SFTPName]:
        attrs = asyncssh.SFTPAttrs(type=asyncssh.FILEXFER_TYPE_REGULAR, size=1, mtime=1, atime=1, permissions=0o100644)
        for name in (b"../escaped.DAT", b"/tmp/escaped.DAT", b"..", b"a/b.DAT", b"\xff.DAT", b"gone.DAT"):
            yield asyncssh.SFTPName(name, attrs=attrs)
        async for entry in super().scandir(path):
            entry.attrs = reported_attrs(entry.filename, entry.attrs)
            if b"stale" in os.fsencode(entry.filename):
                entry.attrs.mtime = entry.attrs.atime = 1  # an outdated timestamp
            yield entry

    def lstat(self, path: bytes) -> asyncssh.SFTPAttrs:
        stat = super().lstat(path)
        assert isinstance(stat, os.stat_result)
        return reported_attrs(path, asyncssh.SFTPAttrs.from_local(stat))

    def open(self, path: bytes, pflags: int, attrs: asyncssh.SFTPAttrs) -> object:
        if b"closed" in path or (b"secret" in path and pflags & asyncssh.FXF_READ):
            raise asyncssh.SFTPPermissionDenied("no")
        return super().open(path, pflags, attrs)

    def write(self, file_obj: object, offset: int, data: bytes) -> int:
        written = data[:3] if b"lossy" in os.fsencode(getattr(file_obj, "name", "")) else data
        super().write(file_obj, offset, written)
        return len(data)

    def rename(self, oldpath: bytes, newpath: bytes) -> None:
        super().rename(oldpath, newpath)
        if b"crumbling" in newpath:
            os.truncate(self.map_path(newpath), 1)


def reported_attrs(path: bytes | str, attrs: asyncssh.SFTPAttrs) -> asyncssh.SFTPAttrs:
    if b"short" in os.fsencode(path) and attrs.size:
        attrs.size += 5
    return attrs


class NoAuthServer(asyncssh.SSHServer):
    def begin_auth(self, username: str) -> bool:
        return False


@pytest.fixture
async def odd(tmp_path: Path) -> AsyncIterator[Server]:
    """A misbehaving SFTP server that serves ``root`` for both directions."""
    folder = tmp_path / "odd"
    write_files(folder / "root")
    settings = {"transport": "sftp", "host": "127.0.0.1", "user": "anybody", "key_file": folder / "host"}
    settings |= {"collect_from": "/", "deliver_to": "/", "host_key": make_key(folder / "host")}

    def serve(channel: Any) -> asyncssh.SFTPServer:
        return FaultySftpServer(channel, chroot=os.fsencode(folder / "root"))

    server = await asyncssh.listen(
        "127.0.0.1", 0, server_factory=NoAuthServer, server_host_keys=[folder / "host"], sftp_factory=serve
    )
    async with server:
        yield Server(folder / "root", server.get_port(), settings | {"port": server.get_port()})
