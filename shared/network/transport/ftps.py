"""FTP over explicit TLS (RFC 4217). The server's certificate is verified, and no data is sent unencrypted.

Uses the standard library's ``ftplib`` in a worker thread.
"""

import ftplib
import ssl
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager, suppress
from pathlib import Path
from typing import Final, TypeVar

from shared.common.config_types.connections import Connection
from shared.common.fencing import check_fences
from shared.errors import (
    TransportFolderError,
    TransportRefusedError,
    TransportUnavailableError,
    TransportUntrustedError,
)
from shared.formats.parsing.secrets import read_secret
from shared.network.tls import create_ssl_context, describe_failure
from shared.network.transport.blocking_calls import BlockingCallRunner
from shared.network.transport.ftp_client import DataSocket, FtpClient, to_wire
from shared.network.transport.local import open_local_file, read_block
from shared.network.transport.port import BLOCK_BYTES, Entry, NameFilter, Session, Sink

_NO_ACCESS_REPLIES: Final = ("550", "553")
"""Reply codes for a missing or forbidden file or folder."""

T = TypeVar("T")


class FtpsRemote:
    """A folder tree on an FTPS server."""

    def __init__(self, connection: Connection) -> None:
        """Validate the certificates and password file. Raises ConfigurationError."""
        self._connection = connection
        self._password()
        self._context()

    def open(self) -> AbstractAsyncContextManager[Session]:
        """Connect."""
        return self._open_session()

    @asynccontextmanager
    async def _open_session(self) -> AsyncIterator[Session]:
        settings = self._connection
        ftp = FtpClient(self._context(), settings.timeout_seconds)
        runner = BlockingCallRunner(ftp.hang_up, ftp.close)
        try:
            password = self._password()
            with _translate_login_errors(settings.address):
                # The socket timeout applies to each step, so allow several of them for the whole login.
                await runner.run(4 * settings.timeout_seconds, lambda: ftp.connect_and_login(settings, password))
            yield FtpsSession(settings, ftp, runner)
            with suppress(*ftplib.all_errors):
                await runner.run(min(settings.timeout_seconds, 5), ftp.quit)
        finally:
            runner.close()

    def _password(self) -> str:
        return read_secret(self._connection.password_file or Path())  # settings validation ensures that it is set

    def _context(self) -> ssl.SSLContext:
        file = self._connection.ca_file
        context = create_ssl_context(file)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        context.sslsocket_class = DataSocket
        if file is not None:
            context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # the file may hold the server's own certificate
        return context


class FtpsSession:
    """An authenticated control connection."""

    def __init__(self, connection: Connection, ftp: FtpClient, runner: BlockingCallRunner) -> None:
        self._address = connection.address
        self._transfer_timeout = connection.transfer_seconds
        self._ftp = ftp
        self._runner = runner

    async def entries(self, folder: str, wanted: NameFilter) -> list[Entry]:
        """List files using MLSD, or query each matching file's size and time if MLSD is unsupported."""
        return await self._run(folder, lambda: self._ftp.entries(wanted, f"{self._address}: folder '{folder}'"))

    async def find(self, folder: str, name: str) -> Entry | None:
        """Return a file's size and modification time, or None if it does not exist."""
        return await self._run(folder, lambda: self._ftp.find(name))

    async def fetch(self, folder: str, name: str, sink: Sink) -> None:
        """Retrieve (RETR)."""
        await self._run(folder, lambda: self._ftp.retrbinary(f"RETR {to_wire(name)}", sink, BLOCK_BYTES))

    async def put(self, folder: str, name: str, path: Path) -> None:
        """Store (STOR)."""
        with open_local_file(path) as local:
            source = _BlockReader(lambda: read_block(local))

            def store() -> None:
                try:
                    self._ftp.storbinary(f"STOR {to_wire(name)}", source, BLOCK_BYTES)
                except (TimeoutError, ftplib.Error):
                    raise
                except OSError:
                    # The server closed the data connection and gives the reason on the control connection. Read it, or
                    # it would be taken as the next command's reply.
                    with suppress(*ftplib.all_errors):
                        self._ftp.voidresp()
                    raise

            await self._run(folder, store)

    async def rename(self, folder: str, name: str, to: str) -> None:
        """Rename (RNFR, RNTO)."""
        await self._run(folder, lambda: self._ftp.rename(to_wire(name), to_wire(to)))

    async def remove(self, folder: str, name: str) -> None:
        """Delete a file with DELE. A rejection is an error only if the file still exists."""

        def remove() -> None:
            try:
                self._ftp.delete(to_wire(name))
            except ftplib.error_perm:
                if self._ftp.find(name) is not None:
                    raise

        await self._run(folder, remove)

    async def _run(self, folder: str, call: Callable[[], T]) -> T:
        def in_folder() -> T:
            self._ftp.change_folder(folder)
            check_fences()
            return call()

        with _translate_errors(self._address, folder):
            return await self._runner.run(self._transfer_timeout, in_folder)


class _BlockReader:
    """The file-like object that ``storbinary`` reads from."""

    def __init__(self, read: Callable[[], bytes]) -> None:
        self._read = read

    def read(self, _size: int = -1, /) -> bytes:
        """Return the next block, ignoring the requested size, or empty bytes at end of file."""
        return self._read()


@contextmanager
def _translate_login_errors(address: str) -> Iterator[None]:
    """Translate login failures into unavailable, refused or untrusted errors.

    The server's own text is not quoted, as it may contain anything.
    """
    try:
        yield
    except ssl.SSLCertVerificationError as error:
        raise TransportUntrustedError(
            f"{address}: {describe_failure(error)}. Check 'host' and 'ca_file' with the server's owner"
        ) from None
    except ftplib.error_perm:
        raise TransportRefusedError(
            f"{address}: the server rejected the login. Check 'user' and the password with the server's owner"
        ) from None
    except (ftplib.Error, OSError, EOFError) as error:  # includes TimeoutError and ssl.SSLError
        raise TransportUnavailableError(f"{address}: cannot connect ({type(error).__name__})") from None


@contextmanager
def _translate_errors(address: str, folder: str) -> Iterator[None]:
    try:
        yield
    except ftplib.Error as error:
        answer = str(error)[:3]
        if answer in _NO_ACCESS_REPLIES:
            raise TransportFolderError(
                f"{address}: folder '{folder}' or a file in it was not found, or access was denied (FTP reply {answer})"
            ) from None
        raise TransportUnavailableError(
            f"{address}: the server could not complete the request. Its disk may be full (FTP reply {answer})"
        ) from None
    except (OSError, EOFError) as error:  # includes TimeoutError and ssl.SSLError
        raise TransportUnavailableError(f"{address}: the connection was lost ({type(error).__name__})") from None
