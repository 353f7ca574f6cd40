"""SFTP transport using asyncssh. The host key is pinned, and the machine's SSH configuration is ignored."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, aclosing, asynccontextmanager, contextmanager, suppress
from pathlib import Path
from typing import Any, Final, cast

import asyncssh

from shared.common.config_types.connections import Connection, check_host_keys
from shared.common.fencing import check_fences
from shared.errors import (
    ConfigurationError,
    TransportFolderError,
    TransportRefusedError,
    TransportUnavailableError,
    TransportUntrustedError,
)
from shared.formats.parsing.secrets import read_key, read_secret
from shared.network.transport.local import open_local_file, read_block
from shared.network.transport.names import decode_name
from shared.network.transport.port import BLOCK_BYTES, MAX_LISTING_ENTRIES, Entry, NameFilter, Session, Sink

KEEPALIVE_SECONDS: Final = 15

MIN_BLOCK_BYTES: Final = 32 * 1024
"""The request size that every server supports, used if it does not report a limit."""

_SIGNATURES: Final = {
    "ssh-ed25519": ("ssh-ed25519",),
    "ecdsa-sha2-nistp256": ("ecdsa-sha2-nistp256",),
    "ecdsa-sha2-nistp384": ("ecdsa-sha2-nistp384",),
    "ecdsa-sha2-nistp521": ("ecdsa-sha2-nistp521",),
    "ssh-rsa": ("rsa-sha2-512", "rsa-sha2-256"),
}
"""The allowed signature algorithms for each host key type. SHA-1, used for RSA by old servers, is excluded."""

_REGULAR_FILE_TYPES: Final = (asyncssh.FILEXFER_TYPE_REGULAR, asyncssh.FILEXFER_TYPE_UNKNOWN)
_MISSING: Final = (asyncssh.SFTPNoSuchFile, asyncssh.SFTPNoSuchPath)
_NO_ACCESS_ERRORS: Final = (asyncssh.SFTPPermissionDenied, asyncssh.SFTPWriteProtect, *_MISSING)


class SftpRemote:
    """A folder tree on an SSH server."""

    def __init__(self, connection: Connection) -> None:
        """Validate the configured keys and passwords. Raises ConfigurationError."""
        self._connection = connection
        self._credentials()
        self._host_keys()

    def open(self) -> AbstractAsyncContextManager[Session]:
        """Connect."""
        return self._open_session()

    @asynccontextmanager
    async def _open_session(self) -> AsyncIterator[Session]:
        timeout_seconds = self._connection.timeout_seconds
        with _translate_login_errors(self._connection.address):
            async with asyncio.timeout(2 * timeout_seconds):
                ssh = await self._connect(timeout_seconds)
        try:
            with _translate_errors(self._connection.address):
                async with asyncio.timeout(timeout_seconds):
                    client = await ssh.start_sftp_client()
            yield SftpSession(self._connection, client)
        finally:
            ssh.close()
            with suppress(TimeoutError, OSError, asyncssh.Error):
                async with asyncio.timeout(min(timeout_seconds, 5)):
                    await ssh.wait_closed()
            ssh.abort()

    async def _connect(self, timeout_seconds: float) -> asyncssh.SSHClientConnection:
        settings = self._connection
        pinned = self._host_keys()
        return await asyncssh.connect(
            settings.host,
            settings.port_number,
            username=settings.user,
            known_hosts=(pinned, [], []),
            server_host_key_algs=_algorithms(pinned),
            x509_trusted_certs=None,
            config=None,
            agent_path=None,
            gss_host=None,
            connect_timeout=timeout_seconds,
            login_timeout=timeout_seconds,
            keepalive_interval=KEEPALIVE_SECONDS,
            keepalive_count_max=2,
            **self._credentials(),
        )

    def _credentials(self) -> dict[str, Any]:
        settings = self._connection
        if settings.password_file is not None:
            methods = ("password", "keyboard-interactive")
            return {"password": read_secret(settings.password_file), "client_keys": None, "preferred_auth": methods}
        key_file = settings.key_file or Path()  # settings validation ensures that it is set
        passphrase = read_secret(settings.key_passphrase_file) if settings.key_passphrase_file else None
        try:
            key = asyncssh.import_private_key(read_key(key_file), passphrase)
        except (asyncssh.KeyImportError, asyncssh.KeyEncryptionError) as error:
            raise ConfigurationError(
                f"{key_file}: the file is not a private key, or the passphrase is wrong. A key with a passphrase must "
                "be in PKCS 8 format"
            ) from error
        return {"client_keys": [key], "preferred_auth": ("publickey",)}

    def _host_keys(self) -> list[asyncssh.SSHKey]:
        file = self._connection.host_key_file
        try:
            lines = check_host_keys(read_key(file) if file else self._connection.host_key)
            return [asyncssh.import_public_key(line) for line in lines]
        except (ValueError, asyncssh.KeyImportError) as error:
            location = file or f"the host key of {self._connection.address}"
            raise ConfigurationError(f"{location}: {error if type(error) is ValueError else 'invalid key'}") from None


class SftpSession:
    """One SFTP channel."""

    def __init__(self, connection: Connection, client: asyncssh.SFTPClient) -> None:
        self._address = connection.address
        self._step_timeout = connection.timeout_seconds
        self._transfer_timeout = connection.transfer_seconds
        self._client = client
        self._read_length = min(BLOCK_BYTES, max(MIN_BLOCK_BYTES, client.limits.max_read_len))
        self._write_length = min(BLOCK_BYTES, max(MIN_BLOCK_BYTES, client.limits.max_write_len))

    async def entries(self, folder: str, wanted: NameFilter) -> list[Entry]:
        """List files incrementally using SSH_FXP_READDIR."""
        files: list[Entry] = []
        count = 0
        with _translate_errors(self._address, folder):
            listing = cast("AsyncGenerator[asyncssh.SFTPName[bytes], None]", self._client.scandir(_path(folder)))
            async with asyncio.timeout(self._transfer_timeout), aclosing(listing) as names:
                while (item := await self._next(names)) is not None:
                    count += 1
                    name = decode_name(item.filename)
                    if name and wanted(name) and (entry := _entry(name, item.attrs)):
                        files.append(entry)
                    if count > MAX_LISTING_ENTRIES:
                        break
        if count > MAX_LISTING_ENTRIES:
            raise TransportFolderError(
                f"{self._address}: folder '{folder}' contains more than {MAX_LISTING_ENTRIES} entries"
            )
        return files

    async def _next(self, names: AsyncIterator[asyncssh.SFTPName[bytes]]) -> asyncssh.SFTPName[bytes] | None:
        async with asyncio.timeout(self._step_timeout):
            return await anext(names, None)

    async def find(self, folder: str, name: str) -> Entry | None:
        """Look up a file using SSH_FXP_LSTAT."""
        with _translate_errors(self._address, folder):
            try:
                async with asyncio.timeout(self._step_timeout):
                    return _entry(name, await self._client.lstat(_path(folder, name)))
            except _MISSING:
                return None

    async def fetch(self, folder: str, name: str, sink: Sink) -> None:
        """Stream a file to ``sink`` in blocks."""
        with _translate_errors(self._address, folder):
            async with asyncio.timeout(self._transfer_timeout), self._open_file(folder, name, "rb") as file:
                while True:
                    async with asyncio.timeout(self._step_timeout):
                        block: bytes = await file.read(self._read_length)
                    if not block:
                        return
                    await asyncio.to_thread(sink, block)

    async def put(self, folder: str, name: str, path: Path) -> None:
        """Upload a file in blocks."""
        check_fences()
        with open_local_file(path) as local, _translate_errors(self._address, folder):
            async with asyncio.timeout(self._transfer_timeout), self._open_file(folder, name, "wb") as file:
                while block := await asyncio.to_thread(read_block, local, self._write_length):
                    async with asyncio.timeout(self._step_timeout):
                        await file.write(block)

    async def rename(self, folder: str, name: str, to: str) -> None:
        """Rename a file using the standard SFTP rename, which fails if the target exists."""
        check_fences()
        with _translate_errors(self._address, folder):
            async with asyncio.timeout(self._step_timeout):
                await self._client.rename(_path(folder, name), _path(folder, to))

    async def remove(self, folder: str, name: str) -> None:
        """Remove a file."""
        check_fences()
        with _translate_errors(self._address, folder), suppress(*_MISSING):
            async with asyncio.timeout(self._step_timeout):
                await self._client.remove(_path(folder, name))

    @asynccontextmanager
    async def _open_file(self, folder: str, name: str, mode: str) -> AsyncIterator[Any]:
        async with asyncio.timeout(self._step_timeout):
            # No parallel requests (block size 0): if several are interrupted together, asyncssh abandons all but one,
            # and their exceptions cannot be handled.
            file = await self._client.open(_path(folder, name), mode, encoding=None, block_size=0)
        yield file  # on failure, the handle is released when the session closes
        async with asyncio.timeout(self._step_timeout):  # a server may not report a failed write until now
            await file.close()


def _algorithms(pinned: Sequence[asyncssh.SSHKey]) -> list[str]:
    """Return the host key algorithms to offer, starting with those of the pinned keys.

    This order makes the server present a pinned key. The other algorithms are still offered, because a server with no
    algorithm in common simply disconnects, which looks like an outage.
    """
    known = {key.get_algorithm() for key in pinned}
    kinds = sorted(known | set(_SIGNATURES), key=lambda kind: kind not in known)
    return [name for kind in kinds for name in _SIGNATURES.get(kind, (kind,))]


def _path(folder: str, name: str = "") -> bytes:
    return (f"{folder.rstrip('/')}/{name}" if name else folder).encode()


def _entry(name: str, attrs: asyncssh.SFTPAttrs) -> Entry | None:
    if attrs.type not in _REGULAR_FILE_TYPES or attrs.size is None:
        return None
    return Entry(name, attrs.size, (attrs.mtime or 0) * 1_000_000_000 + (attrs.mtime_ns or 0))


@contextmanager
def _translate_login_errors(address: str) -> Iterator[None]:
    """Translate login failures into unavailable, refused or untrusted errors.

    The server's own text is not quoted, as it may contain anything.
    """
    try:
        yield
    except (asyncssh.HostKeyNotVerifiable, asyncssh.KeyExchangeFailed) as error:
        raise TransportUntrustedError(
            f"{address}: the server did not present the pinned host key. Check with the server's owner that the key "
            f"has changed before you update 'host_key' ({type(error).__name__})"
        ) from None
    except (asyncssh.PermissionDenied, asyncssh.IllegalUserName):
        raise TransportRefusedError(
            f"{address}: the server rejected the login. Check 'user' and the key or password with the server's owner"
        ) from None
    except (asyncssh.Error, OSError, TimeoutError) as error:
        raise TransportUnavailableError(f"{address}: cannot connect ({type(error).__name__})") from None


@contextmanager
def _translate_errors(address: str, folder: str = "") -> Iterator[None]:
    try:
        yield
    except _NO_ACCESS_ERRORS as error:
        raise TransportFolderError(
            f"{address}: folder '{folder}' or a file in it was not found, or access was denied ({type(error).__name__})"
        ) from None
    except asyncssh.SFTPError as error:
        raise TransportUnavailableError(
            f"{address}: the server could not complete the request. Its disk may be full ({type(error).__name__})"
        ) from None
    except (asyncssh.Error, OSError, TimeoutError) as error:
        raise TransportUnavailableError(f"{address}: the connection was lost ({type(error).__name__})") from None
