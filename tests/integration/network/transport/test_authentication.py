"""Authentication of servers and clients: host keys, certificates, private keys and passwords."""

import asyncio
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import asyncssh
import pytest
from cryptography import x509

from shared.common.config_types.connections import Connection
from shared.errors import (
    ConfigurationError,
    TransportFolderError,
    TransportRefusedError,
    TransportUnavailableError,
    TransportUntrustedError,
)
from shared.network.transport.remote import make_remote
from tests.integration.network.transport.servers import PASSWORD, Server, ftps, make_authority, make_key, openssh
from tests.support.waiting import TIMEOUT_SECONDS


@pytest.fixture(scope="module")
def ssh(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    with openssh(tmp_path_factory.mktemp("sshd")) as server:
        yield server


@pytest.fixture(scope="module")
def ftp(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    with ftps(tmp_path_factory.mktemp("ftpd")) as server:
        yield server


async def list_names(connection: Connection) -> list[str]:
    async with make_remote(connection).open() as session:
        return [entry.name for entry in await session.entries(connection.collect_from, lambda name: True)]


def write_secret(folder: Path, text: str) -> Path:
    path = folder / "secret"
    path.write_text(text)
    return path


async def refusal_message(connection: Connection, kind: type[TransportRefusedError] = TransportRefusedError) -> str:
    with pytest.raises(kind) as caught:
        await list_names(connection)
    assert type(caught.value) is kind
    assert PASSWORD not in str(caught.value)
    return str(caught.value)


# --- host keys --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("kind", ["ssh-ed25519", "ecdsa-sha2-nistp256", "ssh-rsa"])
async def test_a_server_with_another_host_key_than_the_pinned_one_is_refused(
    ssh: Server, tmp_path: Path, kind: str
) -> None:
    other = make_key(tmp_path / "other", kind)
    message = await refusal_message(ssh.connection(host_key=other), TransportUntrustedError)
    assert message.startswith("TRANSPORT_UNTRUSTED: 127.0.0.1:")
    assert "host_key" in message


async def test_a_server_whose_host_key_is_changed_is_refused_until_the_new_key_is_pinned(tmp_path: Path) -> None:
    with openssh(tmp_path / "sshd") as server:
        connection = server.connection()
        assert await list_names(connection) == []
        server.kill()
        renewed = make_key(tmp_path / "sshd" / "host")
        server.restart()
        await refusal_message(connection, TransportUntrustedError)
        assert await list_names(server.connection(host_key=renewed)) == []


@pytest.mark.parametrize("kind", ["ecdsa-sha2-nistp384", "ssh-rsa"])
async def test_any_one_of_a_servers_host_keys_may_be_pinned(tmp_path: Path, kind: str) -> None:
    with openssh(tmp_path / "sshd") as server:
        server.kill()
        pinned = make_key(tmp_path / "another", kind)
        config = tmp_path / "sshd" / "config"
        config.write_text(f"{config.read_text()}HostKey {tmp_path / 'another'}\n")
        server.restart()
        assert await list_names(server.connection(host_key=pinned)) == []
        assert await list_names(server.connection()) == []


async def test_while_a_host_key_is_changed_both_may_be_pinned(ssh: Server, tmp_path: Path) -> None:
    both = f"# the new one\n{make_key(tmp_path / 'other')}\n\n{ssh.settings['host_key']} the old one\n"
    assert await list_names(ssh.connection(host_key=both)) == []
    (tmp_path / "keys").write_text(both)
    assert await list_names(ssh.connection(host_key=None, host_key_file=tmp_path / "keys")) == []


async def test_users_own_ssh_configuration_is_ignored(
    ssh: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    home = tmp_path / ".ssh"
    home.mkdir()
    (home / "known_hosts").write_text(f"[127.0.0.1]:{ssh.port} {ssh.settings['host_key']}\n")
    (home / "config").write_text("Host *\n  StrictHostKeyChecking no\n  ProxyCommand false\n")
    (home / "id_ed25519").write_bytes((ssh.root.parent / "client").read_bytes())
    monkeypatch.setenv("HOME", str(tmp_path))
    await refusal_message(ssh.connection(host_key=make_key(tmp_path / "other")), TransportUntrustedError)
    await refusal_message(ssh.connection(key_file=tmp_path / "other"))
    assert await list_names(ssh.connection()) == []


# --- SSH logins -------------------------------------------------------------------------------------------------


async def test_a_key_the_server_does_not_know_is_refused(ssh: Server, tmp_path: Path) -> None:
    make_key(tmp_path / "stranger")
    assert "user" in await refusal_message(ssh.connection(key_file=tmp_path / "stranger"))


async def test_a_wrong_password_for_ssh_is_refused(ssh: Server, tmp_path: Path) -> None:
    await refusal_message(ssh.connection(key_file=None, password_file=write_secret(tmp_path, "wrong")))


async def test_an_unknown_user_is_refused_like_a_known_one(ssh: Server) -> None:
    await refusal_message(ssh.connection(user="nobody-of-that-name"))


class PasswordServer(asyncssh.SSHServer):
    def begin_auth(self, username: str) -> bool:
        return True

    def password_auth_supported(self) -> bool:
        return True

    def validate_password(self, username: str, password: str) -> bool:
        return (username, password) == ("trust", PASSWORD)


class KeyboardInteractiveServer(asyncssh.SSHServer):
    def begin_auth(self, username: str) -> bool:
        return True

    def kbdint_auth_supported(self) -> bool:
        return True

    def get_kbdint_challenge(self, username: str, lang: str, submethods: str) -> Any:
        return "", "", "", [("Password: ", False)]

    def validate_kbdint_response(self, username: str, responses: Any) -> bool:
        return list(responses) == [PASSWORD]


@asynccontextmanager
async def password_server(kind: type[asyncssh.SSHServer], folder: Path) -> AsyncIterator[dict[str, Any]]:
    """Run an SSH server that accepts passwords. OpenSSH would need a real local account for that."""
    host_key = make_key(folder / "host")

    def create_sftp_server(channel: Any) -> asyncssh.SFTPServer:
        return asyncssh.SFTPServer(channel, chroot=str(folder).encode())

    async with asyncssh.listen(
        "127.0.0.1", 0, server_factory=kind, server_host_keys=[folder / "host"], sftp_factory=create_sftp_server
    ) as server:
        yield {
            "transport": "sftp",
            "host": "127.0.0.1",
            "port": server.get_port(),
            "user": "trust",
            "host_key": host_key,
            "collect_from": "/",
        }


@pytest.mark.parametrize("kind", [PasswordServer, KeyboardInteractiveServer])
async def test_ssh_password_works_for_password_and_keyboard_interactive_auth(
    kind: type[asyncssh.SSHServer], tmp_path: Path
) -> None:
    async with password_server(kind, tmp_path) as options:
        right = Connection.model_validate(options | {"password_file": write_secret(tmp_path, PASSWORD + "\n")})
        assert "host" in await list_names(right)
        write_secret(tmp_path, "wrong")
        await refusal_message(right)


async def test_a_key_may_have_a_passphrase(ssh: Server, tmp_path: Path) -> None:
    public_key = make_key(tmp_path / "locked", phrase="canary-phrase")
    authorized = ssh.root.parent / "authorized"
    authorized.write_text(authorized.read_text() + public_key + "\n")
    options: dict[str, Any] = {
        "key_file": tmp_path / "locked",
        "key_passphrase_file": write_secret(tmp_path, "canary-phrase"),
    }
    assert await list_names(ssh.connection(**options)) == []


@pytest.mark.parametrize("phrase", [None, "wrong", ""], ids=["none", "wrong", "empty"])
def test_a_key_with_another_passphrase_is_refused_at_start(ssh: Server, tmp_path: Path, phrase: str | None) -> None:
    make_key(tmp_path / "locked", phrase="canary-phrase")
    options: dict[str, Any] = {"key_passphrase_file": None if phrase is None else write_secret(tmp_path, phrase)}
    with pytest.raises(ConfigurationError) as caught:
        make_remote(ssh.connection(key_file=tmp_path / "locked", **options))
    assert "canary" not in str(caught.value)


async def test_a_secret_that_is_changed_is_used_from_the_next_connection_on(ssh: Server, tmp_path: Path) -> None:
    key = tmp_path / "key"
    make_key(key)
    remote = make_remote(ssh.connection(key_file=key))
    with pytest.raises(TransportRefusedError):
        async with remote.open():
            pass
    key.write_bytes((ssh.root.parent / "client").read_bytes())
    async with remote.open():
        pass


# --- secret files -----------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("said", "word"),
    [
        ({"key_file": "absent"}, "absent cannot be read"),
        ({"key_file": "garbage"}, "not a private key"),
        ({"key_file": None, "password_file": "absent"}, "absent cannot be read"),
        ({"key_file": None, "password_file": "empty"}, "secret on a single line"),
        ({"key_file": None, "password_file": "garbage"}, "only the secret, on a single line"),
        ({"host_key": None, "host_key_file": "absent"}, "absent cannot be read"),
        ({"host_key": None, "host_key_file": "empty"}, "no host key"),
        ({"host_key": None, "host_key_file": "garbage"}, "invalid host key"),
    ],
)
def test_a_secret_file_of_sftp_that_cannot_be_used_is_refused_at_start(
    ssh: Server, tmp_path: Path, said: dict[str, str | None], word: str
) -> None:
    (tmp_path / "empty").write_text("")
    (tmp_path / "garbage").write_text("canary\nmore\n")
    files: dict[str, Any] = {key: value and tmp_path / value for key, value in said.items()}
    with pytest.raises(ConfigurationError, match=word) as caught:
        make_remote(ssh.connection(**files))
    assert "canary" not in str(caught.value)


@pytest.mark.parametrize(
    ("said", "word"),
    [({"password_file": "absent"}, "absent"), ({"ca_file": "absent"}, "absent"), ({"ca_file": "garbage"}, "PEM")],
)
def test_a_secret_file_of_ftps_that_cannot_be_used_is_refused_at_start(
    ftp: Server, tmp_path: Path, said: dict[str, str], word: str
) -> None:
    (tmp_path / "garbage").write_text("canary\nmore\n")
    files: dict[str, Any] = {key: tmp_path / value for key, value in said.items()}
    with pytest.raises(ConfigurationError, match=word):
        make_remote(ftp.connection(**files))


# --- certificates -----------------------------------------------------------------------------------------------


async def test_a_certificate_of_an_authority_we_do_not_know_is_refused(ftp: Server, tmp_path: Path) -> None:
    other_authority = make_authority(tmp_path / "other")
    assert "ca_file" in await refusal_message(ftp.connection(ca_file=other_authority.file), TransportUntrustedError)


async def test_private_server_is_not_trusted_by_the_system_cas(ftp: Server) -> None:
    await refusal_message(ftp.connection(ca_file=None), TransportUntrustedError)


async def test_a_certificate_for_another_host_is_refused(tmp_path: Path) -> None:
    with ftps(tmp_path, names=(x509.DNSName("elsewhere.example"),)) as server:
        await refusal_message(server.connection(), TransportUntrustedError)


async def test_expired_certificate_is_refused(tmp_path: Path) -> None:
    with ftps(tmp_path, days=-1) as server:
        assert "expired" in await refusal_message(server.connection(), TransportUntrustedError)


async def test_servers_own_certificate_can_be_pinned(ftp: Server, tmp_path: Path) -> None:
    pem = (ftp.root.parent / "server.pem").read_text()
    (tmp_path / "own.pem").write_text(pem[pem.index("-----BEGIN CERT") :])
    assert await list_names(ftp.connection(ca_file=tmp_path / "own.pem")) == []


ServerScript = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


@asynccontextmanager
async def fake_ftp_server(script: ServerScript, folder: Path) -> AsyncIterator[Connection]:
    """Run a scripted FTP server and yield a connection to it."""
    ended = asyncio.Event()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await script(reader, writer)
        writer.close()
        await asyncio.wait([asyncio.ensure_future(writer.wait_closed())])
        ended.set()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    yield Connection(
        transport="ftps",
        host="127.0.0.1",
        port=server.sockets[0].getsockname()[1],
        user="trust",
        password_file=write_secret(folder, PASSWORD),
    )
    await asyncio.wait_for(ended.wait(), TIMEOUT_SECONDS)
    server.close()


async def test_server_without_tls_receives_no_credentials(tmp_path: Path) -> None:
    received: list[bytes] = []

    async def plain(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"220 ready\r\n")
        while line := await reader.readline():
            received.append(line)
            writer.write(b"500 what?\r\n")

    async with fake_ftp_server(plain, tmp_path) as connection:
        await refusal_message(connection, TransportUntrustedError)
    assert received[:1] == [b"AUTH TLS\r\n"]
    assert b"trust" not in b"".join(received)


async def test_a_real_server_without_tls_is_refused(tmp_path: Path) -> None:
    with ftps(tmp_path, without_tls=True) as server:
        await refusal_message(server.connection(), TransportUntrustedError)


# --- FTPS logins and servers ------------------------------------------------------------------------------------


@pytest.mark.parametrize(("user", "password"), [("trust", "wrong"), ("nobody", PASSWORD)])
async def test_a_wrong_password_or_user_for_ftps_is_refused(
    ftp: Server, tmp_path: Path, user: str, password: str
) -> None:
    await refusal_message(ftp.connection(user=user, password_file=write_secret(tmp_path, password)))


async def test_a_password_that_is_not_ascii_is_sent_as_utf_8(tmp_path: Path) -> None:
    with ftps(tmp_path, password="pâss wörd") as server:
        assert await list_names(server.connection(password_file=write_secret(tmp_path, "pâss wörd\n"))) == []


@pytest.mark.parametrize("tls_1_2", [True, False], ids=["tls-1.2", "tls-1.3"])
async def test_data_connections_resume_the_session_as_servers_demand(tmp_path: Path, tls_1_2: bool) -> None:
    with ftps(tmp_path, demand_resumption=True, tls_1_2=tls_1_2) as server:
        connection = server.connection()
        (server.root / "Out" / "A.DAT").write_bytes(b"x" * 100_000)
        (tmp_path / "B.DAT").write_bytes(b"x")
        async with make_remote(connection).open() as session:
            for _ in range(3):
                assert len(await session.entries("Out", lambda name: True)) == 1
                await session.fetch("Out", "A.DAT", lambda block: None)
                await session.put("In", "B.DAT", tmp_path / "B.DAT")


async def test_server_without_mlsd_is_queried_name_by_name(tmp_path: Path) -> None:
    with ftps(tmp_path / "plain", without_facts=True) as plain, ftps(tmp_path / "full") as full:
        listed = []
        for server in (plain, full):
            connection = server.connection()
            async with make_remote(connection).open() as session:
                assert await session.entries("Out", lambda name: True) == []
            for name, size in (("A.DAT", 3), ("B.DAT", 0), ("skipped.txt", 1)):
                (server.root / "Out" / name).write_bytes(b"x" * size)
            (server.root / "Out" / "folder.DAT").mkdir()
            async with make_remote(connection).open() as session:
                entries = await session.entries("Out", lambda name: name.endswith(".DAT"))
                assert [await session.find("Out", entry.name) for entry in entries] == entries
                assert await session.find("Out", "C.DAT") is None
            listed.append(sorted((entry.name, entry.size) for entry in entries))
    assert listed == [[("A.DAT", 3), ("B.DAT", 0)]] * 2


async def test_empty_data_connections_are_not_an_error(tmp_path: Path) -> None:
    """An empty listing sometimes ends before the TLS handshake has finished, hence the many repetitions."""
    with ftps(tmp_path, without_facts=True) as server:
        async with make_remote(server.connection()).open() as session:
            for _ in range(300):
                assert await session.entries("Out", lambda name: True) == []


async def test_upload_with_a_read_only_login_is_a_folder_error(ftp: Server, tmp_path: Path) -> None:
    (tmp_path / "A.DAT").write_bytes(b"x")
    async with make_remote(ftp.connection(user="reader")).open() as session:
        with pytest.raises(TransportFolderError, match="In"):
            await session.put("In", "A.DAT", tmp_path / "A.DAT")


async def test_aborted_tls_handshake_is_retryable(tmp_path: Path) -> None:
    async def abort_handshake(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"220 ready\r\n")
        await reader.readline()
        writer.write(b"234 go on\r\n")
        await reader.read(100)

    async with fake_ftp_server(abort_handshake, tmp_path) as connection:
        with pytest.raises(TransportUnavailableError):
            await list_names(connection)


def test_minimum_tls_version_is_1_2(ftp: Server) -> None:
    remote = make_remote(ftp.connection())
    assert remote._context().minimum_version == ssl.TLSVersion.TLSv1_2  # type: ignore[attr-defined]
