"""Every transport against a real server: OpenSSH, an FTPS server and a shared folder."""

import asyncio
import gc
import os
import secrets
import socket
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from esrbridge.local.processes import free_ports
from shared.common.config_types.connections import Connection
from shared.errors import BridgeError, StorageUnavailableError, TransportFolderError, TransportUnavailableError
from shared.network.transport.names import create_name_filter
from shared.network.transport.port import Entry, Session
from shared.network.transport.remote import make_remote
from tests.integration.faulty_network import FaultyNetwork
from tests.integration.network.transport.servers import PASSWORD, SERVERS, CuttableProxy, Server, ftps, openssh
from tests.support.disks import small_disk

pytestmark = pytest.mark.sweep(3)

EVERYTHING = create_name_filter("*")
BIG = secrets.token_bytes(3_000_000)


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


@pytest.fixture(params=["sftp", "ftps"])
def far(request: pytest.FixtureRequest, servers: dict[str, Server]) -> Server:
    """A server reached over the network."""
    return servers[request.param]


@pytest.fixture
def here(request: pytest.FixtureRequest) -> str:
    """A folder name unique to this test."""
    return secrets.token_hex(4)


def names(folder: Path) -> list[str]:
    return sorted(path.name for path in folder.iterdir())


async def fetch(connection: Connection, name: str) -> bytes:
    blocks: list[bytes] = []
    async with make_remote(connection).open() as session:
        await session.fetch(connection.collect_from, name, blocks.append)
    return b"".join(blocks)


async def deliver(connection: Connection, name: str, local: Path) -> None:
    async with make_remote(connection).open() as session:
        await session.put(connection.deliver_to, f".{name}.part", local)
        await session.rename(connection.deliver_to, f".{name}.part", name)


async def entries(connection: Connection) -> list[Entry]:
    async with make_remote(connection).open() as session:
        return await session.entries(connection.collect_from, EVERYTHING)


# --- operations ---


@pytest.mark.parametrize("content", [b"", b"\x00\xff\r\n\n\r", BIG], ids=["empty", "odd", "large"])
async def test_a_file_travels_in_both_directions_byte_for_byte(
    server: Server, here: str, tmp_path: Path, content: bytes
) -> None:
    connection = server.connection(here)
    (server.root / here / "Out" / "A.DAT").write_bytes(content)
    (tmp_path / "B.DAT").write_bytes(content)

    assert await fetch(connection, "A.DAT") == content
    await deliver(connection, "B.DAT", tmp_path / "B.DAT")

    assert (server.root / here / "In" / "B.DAT").read_bytes() == content
    assert names(server.root / here / "In") == ["B.DAT"]


async def test_a_listing_holds_name_size_and_time_of_plain_files_only(server: Server, here: str) -> None:
    connection = server.connection(here)
    out = server.root / here / "Out"
    (out / "A b.DAT").write_bytes(b"12345")
    os.utime(out / "A b.DAT", (1_700_000_000, 1_700_000_000))
    (out / "folder.DAT").mkdir()
    (out / ".hidden.DAT").write_bytes(b"x")
    (out / "half.DAT.part").write_bytes(b"x")
    assert await entries(connection) == [Entry("A b.DAT", 5, 1_700_000_000 * 10**9)]


@pytest.mark.parametrize("kind", ["sftp", "folder"])
async def test_symbolic_links_are_not_followed(kind: str, servers: dict[str, Server], here: str) -> None:
    connection = servers[kind].connection(here)
    (servers[kind].root / here / "Out" / "A.DAT").symlink_to("/etc/passwd")
    assert await entries(connection) == []
    async with make_remote(connection).open() as session:
        assert await session.find(connection.collect_from, "A.DAT") is None


async def test_a_name_that_is_not_utf_8_does_not_hide_the_others(server: Server, here: str) -> None:
    connection = server.connection(here)
    for name in (b"\xe9t\xe9.DAT", "Zoë.DAT".encode(), b"A.DAT"):
        (server.root / here / "Out" / os.fsdecode(name)).write_bytes(b"x")
    assert sorted(entry.name for entry in await entries(connection)) == ["A.DAT", "Zoë.DAT"]
    assert await fetch(connection, "Zoë.DAT") == b"x"


async def test_a_file_is_found_by_name_just_as_it_is_listed(server: Server, here: str) -> None:
    connection = server.connection(here)
    (server.root / here / "Out" / "A.DAT").write_bytes(b"123")
    (server.root / here / "Out" / "folder").mkdir()
    [listed] = await entries(connection)
    async with make_remote(connection).open() as session:
        assert await session.find(connection.collect_from, "A.DAT") == listed
        assert await session.find(connection.collect_from, "B.DAT") is None
        assert await session.find(connection.collect_from, "folder") is None


async def test_remove_deletes_the_file_and_is_idempotent(server: Server, here: str) -> None:
    connection = server.connection(here)
    (server.root / here / "Out" / "A.DAT").write_bytes(b"123")
    async with make_remote(connection).open() as session:
        await session.remove(connection.collect_from, "A.DAT")
        await session.remove(connection.collect_from, "A.DAT")
    assert await entries(connection) == []


async def test_ten_thousand_names_are_listed(server: Server, here: str) -> None:
    connection = server.connection(here)
    for number in range(10_000):
        (server.root / here / "Out" / f"{number:05d}.DAT").touch()
    assert len(await entries(connection)) == 10_000


async def test_missing_folder_is_named_in_the_error(server: Server, here: str, tmp_path: Path) -> None:
    missing = server.connection(here, collect_from="nowhere", deliver_to="nowhere")
    (tmp_path / "A.DAT").write_bytes(b"x")
    with pytest.raises(TransportFolderError, match="nowhere"):
        await entries(missing)
    with pytest.raises(TransportFolderError, match="nowhere"):
        await deliver(missing, "A.DAT", tmp_path / "A.DAT")
    with pytest.raises(TransportFolderError, match="nowhere"):
        await fetch(missing, "A.DAT")


async def test_a_file_that_is_gone_when_it_is_fetched_does_not_end_the_session(server: Server, here: str) -> None:
    connection = server.connection(here)
    (server.root / here / "Out" / "A.DAT").write_bytes(b"123")
    async with make_remote(connection).open() as session:
        with pytest.raises(TransportFolderError):
            await session.fetch(connection.collect_from, "B.DAT", lambda block: None)
        blocks: list[bytes] = []
        await session.fetch(connection.collect_from, "A.DAT", blocks.append)
    assert b"".join(blocks) == b"123"


async def test_unreadable_local_file_is_a_storage_error(server: Server, here: str, tmp_path: Path) -> None:
    with pytest.raises(StorageUnavailableError):
        await deliver(server.connection(here), "A.DAT", tmp_path / "absent")


async def test_error_from_the_fetch_callback_propagates(server: Server, here: str) -> None:
    connection = server.connection(here)
    (server.root / here / "Out" / "A.DAT").write_bytes(BIG)

    def full(block: bytes) -> None:
        raise StorageUnavailableError("full")

    with pytest.raises(StorageUnavailableError):
        async with make_remote(connection).open() as session:
            await session.fetch(connection.collect_from, "A.DAT", full)


# --- failures ---


@pytest.mark.parametrize("kind", ["sftp", "ftps", "folder"])
async def test_full_remote_disk_is_retryable(kind: str, tmp_path: Path) -> None:
    (tmp_path / "big").write_bytes(BIG)
    (tmp_path / "small").write_bytes(b"x")
    with (
        small_disk(tmp_path / "disk", 1_000_000) as disk,
        SERVERS[kind](tmp_path / "server", root=disk / "root") as server,
    ):
        connection = server.connection(timeout_seconds=LOGIN_SECONDS)  # the FTPS server only stops reading
        with pytest.raises(TransportUnavailableError):
            await deliver(connection, "A.DAT", tmp_path / "big")
        assert not (server.root / "In" / "A.DAT").exists()
        await deliver(connection, "A.DAT", tmp_path / "small")  # the partial file is overwritten
        assert (server.root / "In" / "A.DAT").read_bytes() == b"x"


async def test_unreachable_server_is_retryable(far: Server, here: str) -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        closed = far.connection(here, port=unused.getsockname()[1])
        with pytest.raises(TransportUnavailableError, match=r"127\.0\.0\.1"):
            await entries(closed)


before_default_timeout = pytest.mark.timeout(28, func_only=True)
"""Ends a test in which the default of 30 seconds applies instead of the connection's own timeout."""
LOGIN_SECONDS = 4.0
"""A short timeout in which a login still succeeds on a busy machine."""


@before_default_timeout
async def test_a_server_that_accepts_and_says_nothing_times_out(far: Server, here: str) -> None:
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        silent.listen()
        mute = far.connection(here, port=silent.getsockname()[1], timeout_seconds=0.5)
        with pytest.raises(TransportUnavailableError):
            await entries(mute)


@before_default_timeout
async def test_a_network_that_goes_dead_under_a_session_times_out(far: Server, here: str) -> None:
    far.connection(here)
    async with FaultyNetwork(f"tcp://127.0.0.1:{far.port}") as network:
        port = int(network.url.rpartition(":")[2])
        connection = far.connection(here, port=port, timeout_seconds=LOGIN_SECONDS, transfer_seconds=2 * LOGIN_SECONDS)
        async with make_remote(connection).open() as session:
            await session.find(connection.collect_from, "A.DAT")
            network.freeze()
            with pytest.raises(TransportUnavailableError):
                await session.find(connection.collect_from, "A.DAT")


@before_default_timeout
async def test_a_network_that_goes_dead_within_a_file_times_out(
    servers: dict[str, Server], here: str, tmp_path: Path
) -> None:
    server = servers["sftp"]
    server.connection(here)
    (server.root / here / "Out" / "A.DAT").write_bytes(BIG)
    (tmp_path / "B.DAT").write_bytes(BIG)

    async def put_for_ever(session: Session) -> None:
        while True:
            await session.put(f"{here}/In", "B.DAT", tmp_path / "B.DAT")

    for operation in ("fetch", "put"):
        async with FaultyNetwork(f"tcp://127.0.0.1:{server.port}") as network:
            port = int(network.url.rpartition(":")[2])
            async with make_remote(server.connection(here, port=port, timeout_seconds=LOGIN_SECONDS)).open() as session:
                if operation == "fetch":
                    transfer = session.fetch(f"{here}/Out", "A.DAT", lambda block: network.freeze())
                else:
                    transfer = put_for_ever(session)
                    asyncio.get_running_loop().call_later(0.02, network.freeze)
                with pytest.raises(TransportUnavailableError):
                    await transfer


async def test_slow_transfer_times_out(servers: dict[str, Server]) -> None:
    connection = servers["sftp"].connection("slow", transfer_seconds=0.3)
    (servers["sftp"].root / "slow" / "Out" / "A.DAT").write_bytes(BIG)

    def slow(block: bytes) -> None:
        time.sleep(0.1)

    async with make_remote(connection).open() as session:
        with pytest.raises(TransportUnavailableError):
            await session.fetch(connection.collect_from, "A.DAT", slow)


def proxy_routes(server: Server, passive: list[tuple[int, int]], port: int) -> list[tuple[int, int]]:
    """Return the proxy's routes to a server, as (listening port, server port)."""
    return [(port, server.port), *((announced, accepted) for accepted, announced in passive)]


async def list_fetch_deliver(connection: Connection, local_file: Path, name: str) -> None:
    """List, fetch, deliver."""
    async with make_remote(connection).open() as session:
        assert [entry.name for entry in await session.entries(connection.collect_from, EVERYTHING)] == ["A.DAT"]
        blocks: list[bytes] = []
        await session.fetch(connection.collect_from, "A.DAT", blocks.append)
        fetched = b"".join(blocks)
        assert BIG.startswith(fetched)
        if len(fetched) < 300_000:  # an FTP transfer may end early without an error, so callers compare sizes
            raise TransportUnavailableError("short")
        await session.put(connection.deliver_to, f".{name}.part", local_file)
        await session.rename(connection.deliver_to, f".{name}.part", name)


@pytest.mark.parametrize("kind", ["sftp", "ftps"])
async def test_a_connection_may_be_cut_after_any_number_of_bytes(
    kind: str, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """The cut may fall in the greeting, handshake, login, listing, download or upload.

    It always raises the retryable error, a partial file never gets its final name, and no exception goes unhandled in a
    background task.
    """
    port, *free = free_ports(17)
    passive = list(zip(free[:8], free[8:], strict=True))
    options: dict[str, Any] = {"passive": passive} if kind == "ftps" else {}
    (tmp_path / "B.DAT").write_bytes(BIG[:300_000])
    with SERVERS[kind](tmp_path / "server", **options) as server:
        connection = server.connection(port=port, timeout_seconds=5)
        (server.root / "Out" / "A.DAT").write_bytes(BIG[:300_000])
        routes = proxy_routes(server, passive if kind == "ftps" else [], port)
        async with CuttableProxy(*routes) as proxy:
            await list_fetch_deliver(connection, tmp_path / "B.DAT", "first.DAT")
        total_bytes = proxy.bytes_forwarded
        assert total_bytes > 600_000
        early_cuts = [1, 20, 100, 300, 700, 1_200, 1_800, 2_500, 3_500, 5_000, 7_000]
        for cut_after in (*early_cuts, *range(10_000, total_bytes, total_bytes // 12), total_bytes - 40):
            async with CuttableProxy(*routes, cut_after=cut_after) as proxy:
                succeeded = False
                with suppress(TransportUnavailableError):  # it may still succeed if the cut falls in the logout
                    await list_fetch_deliver(connection, tmp_path / "B.DAT", f"{cut_after}.DAT")
                    succeeded = True
                # Handshake padding is random, so a run may be a few bytes shorter and finish before the cut.
                assert cut_after > total_bytes * 0.9 if succeeded else proxy.was_cut
        async with CuttableProxy(*routes):
            await list_fetch_deliver(connection, tmp_path / "B.DAT", "last.DAT")
        arrived = list((server.root / "In").glob("[!.]*"))
        assert {path.name for path in arrived} >= {"first.DAT", "last.DAT"}
        assert [path.name for path in arrived if path.read_bytes() != BIG[:300_000]] == []
    gc.collect()
    assert [record.getMessage() for record in caplog.records if record.name == "asyncio"] == []


async def test_cut_ftp_data_connection_gives_an_error_or_a_short_file(tmp_path: Path) -> None:
    """In FTP the end of the data connection is the end of the file, so a cut may look like a short file."""
    port, *free = free_ports(17)
    passive = list(zip(free[:8], free[8:], strict=True))
    (tmp_path / "B.DAT").write_bytes(BIG)
    with ftps(tmp_path / "server", passive=passive) as server:
        connection = server.connection(port=port, timeout_seconds=5)
        (server.root / "Out" / "A.DAT").write_bytes(BIG)
        commands, *data = proxy_routes(server, passive, port)
        async with CuttableProxy(commands), CuttableProxy(*data, cut_after=1_000_000):
            with suppress(TransportUnavailableError):
                assert len(await fetch(connection, "A.DAT")) < len(BIG)
        async with (
            CuttableProxy(commands),
            CuttableProxy(*data, cut_after=1_000_000),
            make_remote(connection).open() as session,
        ):
            with suppress(TransportUnavailableError):
                await session.put("In", "B.DAT", tmp_path / "B.DAT")
            arrived = await session.find("In", "B.DAT")
            assert arrived is None or arrived.size < len(BIG)


async def test_ftp_session_survives_a_reset_data_connection(tmp_path: Path) -> None:
    """The partial file can be removed, even if the client has to wait for the server's replies."""
    port, *free = free_ports(17)
    passive = list(zip(free[:8], free[8:], strict=True))
    (tmp_path / "B.DAT").write_bytes(BIG * 10)  # more than socket buffers hold, so the reset interrupts a write
    with ftps(tmp_path / "server", passive=passive, reply_delay=0.05) as server:
        commands, *data = proxy_routes(server, passive, port)
        async with (
            CuttableProxy(commands),
            CuttableProxy(*data, cut_after=1_000_000),
            make_remote(server.connection(port=port, timeout_seconds=5)).open() as session,
        ):
            with pytest.raises(TransportUnavailableError):
                await session.put("In", "B.DAT", tmp_path / "B.DAT")
            assert names(server.root / "In") == ["B.DAT"]
            await session.remove("In", "B.DAT")
        assert names(server.root / "In") == []


@pytest.mark.parametrize("kind", ["sftp", "ftps"])
def test_errors_never_contain_the_password(kind: str, servers: dict[str, Server]) -> None:
    connection = servers[kind].connection("secret", collect_from=f"{PASSWORD[::-1]}")
    with pytest.raises(BridgeError) as failed:
        asyncio.run(entries(connection))
    assert PASSWORD not in repr(failed.value) + repr(connection)
