"""An FTP client based on ``ftplib``, adding TLS session resumption and machine-readable listings.

``ftplib`` fails on a listing with any name that is not UTF-8, so it is configured for ISO-8859-1, which preserves every
byte.
"""

import ftplib
import socket
import ssl
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from typing import Final

from shared.common.config_types.connections import Connection
from shared.errors import TransportFolderError, TransportUntrustedError
from shared.network.tls import clear_openssl_errors
from shared.network.transport.names import decode_name
from shared.network.transport.port import MAX_LISTING_ENTRIES, Entry, NameFilter

WIRE_ENCODING: Final = "iso-8859-1"

TLS_SHUTDOWN_SECONDS: Final = 2.0

_FACTS: Final = ["type", "size", "modify"]
_UNSUPPORTED_REPLIES: Final = ("500", "501", "502", "504")
"""Reply codes for an unsupported command."""


class DataSocket(ssl.SSLSocket):
    """A data connection that attempts a TLS shutdown but does not require one.

    Servers often disconnect without it, or before a short transfer has fully begun. The command's reply and the file's
    size show whether a transfer was complete.
    """

    def unwrap(self) -> socket.socket:
        """Attempt the TLS shutdown with a short timeout."""
        with suppress(OSError):  # includes ssl.SSLError
            self.settimeout(TLS_SHUTDOWN_SECONDS)
            super().unwrap()
        return self

    def close(self) -> None:
        """Close the connection, and discard any error that it left in OpenSSL's queue for this thread.

        With recent OpenSSL versions, Python leaves the error of a failed write there, and raises it again when the
        control connection next waits for a reply.
        """
        super().close()
        clear_openssl_errors()


class FtpClient(ftplib.FTP_TLS):
    """A client for one server. Each reply has a timeout of ``timeout`` seconds.

    Data connections resume the control connection's TLS session, which some servers require as proof that both come
    from the same client.
    """

    def __init__(self, context: ssl.SSLContext, timeout: float) -> None:
        super().__init__(context=context, timeout=timeout, encoding=WIRE_ENCODING)
        self._home = ""
        self._folder: str | None = None
        self._data: socket.socket | None = None
        self._supports_mlsd = True
        """Whether the server supports MLSD and MLST.

        If not, MDTM supplies all times, including in listings, because on some servers the two sources disagree.
        """

    def connect_and_login(self, connection: Connection, password: str) -> None:
        """Connect, negotiate TLS and log in. Raises TransportUntrustedError or any ``ftplib`` error."""
        self.connect(connection.host, connection.port_number)
        if self.sock is not None:
            self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        with _refusal_means_no_tls(connection.address):
            self.auth()
        self.login(to_wire(connection.user), to_wire(password))
        with _refusal_means_no_tls(connection.address):
            self.prot_p()
        self.voidcmd("TYPE I")
        self._home = self.pwd()

    def change_folder(self, folder: str) -> None:
        """Change to a folder, relative to the login's home directory."""
        if self._folder != folder:
            self._folder = None
            self.cwd(self._home)
            self.cwd(to_wire(folder))
            self._folder = folder

    def entries(self, wanted: NameFilter, location: str) -> list[Entry]:
        """List the regular files in the current folder, using MLSD if available or else querying each file."""
        try:
            listing = self._list_facts(wanted, location)
        except ftplib.error_perm as error:
            if not str(error).startswith(_UNSUPPORTED_REPLIES):
                raise
            self._supports_mlsd = False
            listing = [self.find(name) for name in self._list_names(wanted, location)]
        return [entry for entry in listing if entry]

    def _list_facts(self, wanted: NameFilter, location: str) -> list[Entry | None]:
        listing = []
        for count, (raw, facts) in enumerate(self.mlsd(facts=_FACTS), start=1):
            _check_length(count, location)
            name = _from_wire(raw)
            if name and wanted(name):
                listing.append(_entry(name, facts))
        self.voidcmd("TYPE I")  # listings switch to ASCII mode, in which SIZE is unavailable
        return listing

    def _list_names(self, wanted: NameFilter, location: str) -> list[str]:
        names: list[str] = []

        def collect(line: str) -> None:
            names.append(line)
            _check_length(len(names), location)

        try:
            self.retrlines("NLST", collect)
        except ftplib.error_perm as error:
            if not str(error).startswith("550"):  # many servers reply 550 for an empty folder
                raise
        self.voidcmd("TYPE I")
        return [name for name in map(_from_wire, names) if name and wanted(name)]

    def find(self, name: str) -> Entry | None:
        """Return the entry for a file in the current folder, or None if it does not exist."""
        try:
            if self._supports_mlsd:
                try:
                    return _entry(name, _parse_facts(self.sendcmd(f"MLST {to_wire(name)}")))
                except ftplib.error_perm as error:
                    if not str(error).startswith(_UNSUPPORTED_REPLIES):
                        raise
                    self._supports_mlsd = False
            size = self.size(to_wire(name))
            time = self.voidcmd(f"MDTM {to_wire(name)}")
        except ftplib.error_perm as error:
            if str(error).startswith("550"):
                return None
            raise
        return _entry(name, {"type": "file", "size": str(size), "modify": time[3:].strip()})

    def ntransfercmd(self, cmd: str, rest: int | str | None = None) -> tuple[socket.socket, int | None]:
        """Open a data connection that resumes the control connection's TLS session."""
        # Bypass FTP_TLS's implementation, which does not support session resumption.
        self._data, size = super(ftplib.FTP_TLS, self).ntransfercmd(cmd, rest)
        session = self.sock.session if isinstance(self.sock, ssl.SSLSocket) else None
        try:
            self._data = self.context.wrap_socket(self._data, server_hostname=self.host, session=session)
        except BaseException:
            self._data.close()
            raise
        return self._data, size

    def hang_up(self) -> None:
        """Shut down both sockets to interrupt any call in progress in another thread."""
        for end in (self._data, self.sock):
            if end is not None:
                with suppress(OSError):
                    socket.socket.shutdown(end, socket.SHUT_RDWR)  # bypass SSLSocket, which another thread is using


def to_wire(text: str) -> str:
    """Encode text so that ``ftplib`` sends it as UTF-8."""
    return text.encode().decode(WIRE_ENCODING)


def _from_wire(text: str) -> str:
    return decode_name(text.encode(WIRE_ENCODING))


def _parse_facts(reply: str) -> dict[str, str]:
    """Parse the facts from the middle line of an MLST reply, such as ``type=file;size=3;modify=...; name``."""
    lines = reply.splitlines()
    facts = lines[1].strip().partition(" ")[0] if len(lines) > 2 else ""
    return {key.lower(): value for key, _, value in (fact.partition("=") for fact in facts.split(";"))}


def _entry(name: str, facts: dict[str, str]) -> Entry | None:
    """Build the entry for a regular file. Return None for other types, or if the size or time is missing."""
    try:
        if facts["type"].lower() == "file":
            return Entry(name, int(facts["size"]), _nanoseconds(facts["modify"]))
    except (KeyError, ValueError):
        pass
    return None


def _nanoseconds(text: str) -> int:
    """Convert a UTC ``YYYYMMDDHHMMSS[.sss]`` time (RFC 3659 section 2.3) to epoch nanoseconds."""
    whole, _, part = text.partition(".")
    timestamp = datetime.strptime(whole, "%Y%m%d%H%M%S").replace(tzinfo=UTC)
    return int(timestamp.timestamp()) * 1_000_000_000 + int(f"{part[:9]:0<9}")


def _check_length(count: int, location: str) -> None:
    if count > MAX_LISTING_ENTRIES:
        raise TransportFolderError(f"{location} contains more than {MAX_LISTING_ENTRIES} entries")


@contextmanager
def _refusal_means_no_tls(address: str) -> Iterator[None]:
    try:
        yield
    except (ssl.SSLCertVerificationError, ssl.SSLEOFError, ssl.SSLZeroReturnError):
        raise
    except (ftplib.error_perm, ftplib.error_proto, ssl.SSLError) as error:
        raise TransportUntrustedError(
            f"{address}: the server did not accept TLS 1.2 or later for both commands and files. Nothing was sent "
            f"unencrypted ({type(error).__name__})"
        ) from None
