"""A connection in ``bridge.yaml``: where files are collected from and delivered to.

``bridge.yaml`` never contains secrets; it names the files that do. Everything else is validated when it is loaded. The
secret files are checked when a service that uses them is built, so other services need no access to them.
"""

import base64
import binascii
from pathlib import Path
from typing import Annotated, Final, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, StringConstraints, model_validator

RemoteFolder = Annotated[str, StringConstraints(pattern=r"^[^\x00-\x1f\x7f]*$")]
"""A remote folder, absolute or relative to the login's home; empty if it is not used."""

_DEFAULT_PORTS: Final = {"sftp": 22, "ftps": 21}

TRANSPORTS_BY_SETTING: Final = {
    "path": ("folder",),
    "host": ("sftp", "ftps"),
    "port": ("sftp", "ftps"),
    "user": ("sftp", "ftps"),
    "password_file": ("sftp", "ftps"),
    "key_file": ("sftp",),
    "key_passphrase_file": ("sftp",),
    "host_key": ("sftp",),
    "host_key_file": ("sftp",),
    "ca_file": ("ftps",),
}

_HOST_KEY_HINT: Final = "use the OpenSSH public key format, such as 'ssh-ed25519 AAAA...'"

_PATH_SETTINGS: Final = ("password_file", "key_file", "key_passphrase_file", "host_key_file", "ca_file", "path")


class Connection(BaseModel):
    """How a trust's files are transferred. By default another system fills and empties the local folders."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    transport: Literal["folder", "sftp", "ftps"] = "folder"
    """How files are transferred. ``ftps`` uses explicit TLS. ``folder`` without ``path`` means no connection."""
    path: Path | None = None
    """For the ``folder`` transport: a folder shared with another system, such as a mounted file share."""
    host: Annotated[str, StringConstraints(pattern=r"^[^\s/@]*$")] = ""
    """The server. Required for SFTP and FTPS."""
    port: int | None = Field(default=None, ge=1, le=65535)
    """The default is 22 for SFTP and 21 for FTPS."""
    user: Annotated[str, StringConstraints(pattern=r"^[^\x00-\x1f\x7f]*$")] = ""
    """The login name. Required for SFTP and FTPS."""
    password_file: Path | None = None
    """A file containing the password. Required for FTPS; SFTP needs this or ``key_file``."""
    key_file: Path | None = None
    """For SFTP: a private key in any format that OpenSSH supports."""
    key_passphrase_file: Path | None = None
    """A file containing the private key's passphrase."""
    host_key: str = ""
    """The server's public key in OpenSSH format (``ssh-ed25519 AAAA...``). During key rotation, list one per line."""
    host_key_file: Path | None = None
    """A file of host keys. SFTP needs this or ``host_key``."""
    ca_file: Path | None = None
    """CA certificates (PEM) for an FTPS server. The default is the system's and ``ESRBRIDGE_CA_FILE``."""
    collect_from: RemoteFolder = "Out"
    """The remote folder to collect files from. If empty, nothing is collected."""
    deliver_to: RemoteFolder = "In"
    """The remote folder to deliver files to. If empty, nothing is delivered."""
    pattern: Annotated[str, StringConstraints(min_length=1, pattern=r"^[^\x00-\x1f\x7f/]*$")] | None = None
    """A case-insensitive glob pattern (``*``, ``?``, ``[...]``) that selects the files to collect.

    The default is the extensions in the profile for ESR, such as ``*.DAT``, and ``*.csv`` for an LMS.
    """
    remove: bool = False
    """Whether to delete a file from the server once it has been stored locally."""
    every_seconds: float = Field(default=60.0, ge=1, le=86400)
    """The polling interval."""
    timeout_seconds: float = Field(default=30.0, gt=0, le=100)
    """The timeout of one step: connecting, logging in, a response, or the next block."""
    transfer_seconds: float = Field(default=3600.0, gt=0)
    """The timeout for transferring one complete file."""

    @model_validator(mode="after")
    def _check_consistency(self) -> Self:
        for name, transports in TRANSPORTS_BY_SETTING.items():
            if getattr(self, name) and self.transport not in transports:
                raise ValueError(f"'{name}' cannot be used with transport '{self.transport}'")
        if not self.remote and self.model_fields_set - {"transport"}:
            raise ValueError("no connection is configured. Set 'path', or use transport 'sftp' or 'ftps'")
        if not (self.collect_from or self.deliver_to):
            raise ValueError("set at least one of 'collect_from' and 'deliver_to'")
        missing = [name for name in ("host", "user") if self.transport != "folder" and not getattr(self, name)]
        if missing:
            raise ValueError(f"transport '{self.transport}' needs {' and '.join(repr(name) for name in missing)}")
        self._check_secrets()
        return self

    def _check_secrets(self) -> None:
        if self.transport == "ftps" and self.password_file is None:
            raise ValueError("transport 'ftps' needs 'password_file'")
        if self.transport != "sftp":
            return
        if (self.password_file is None) == (self.key_file is None):
            raise ValueError("transport 'sftp' needs either 'key_file' or 'password_file', but not both")
        if self.key_passphrase_file and not self.key_file:
            raise ValueError("'key_passphrase_file' needs 'key_file'")
        if bool(self.host_key) == (self.host_key_file is not None):
            raise ValueError("transport 'sftp' needs either 'host_key' or 'host_key_file', but not both")
        if self.host_key:
            check_host_keys(self.host_key)

    @property
    def remote(self) -> bool:
        """Whether a server or shared folder is configured."""
        return self.transport != "folder" or self.path is not None

    @property
    def address(self) -> str:
        """The remote address, for logs and messages. It contains no secrets."""
        return f"{self.host}:{self.port_number}" if self.host else str(self.path or "")

    @property
    def port_number(self) -> int:
        """The configured port, or the transport's default."""
        return self.port or _DEFAULT_PORTS.get(self.transport, 0)

    def resolve_paths(self, folder: Path) -> "Connection":
        """Return the connection with relative paths resolved against ``folder``."""
        paths = {name: value for name in _PATH_SETTINGS if (value := getattr(self, name)) is not None}
        return self.model_copy(update={name: folder / value for name, value in paths.items()})


def check_host_keys(text: str) -> list[str]:
    """Return a text's public keys, one per line. Raises ValueError without quoting the text."""
    lines = [line for line in map(str.strip, text.splitlines()) if line and not line.startswith("#")]
    if not lines:
        raise ValueError(f"no host key found: {_HOST_KEY_HINT}")
    if not all(map(_is_public_key, lines)):
        raise ValueError(f"invalid host key: {_HOST_KEY_HINT}")
    return lines


def _is_public_key(line: str) -> bool:
    """Whether a line has a type, a complete key of that type, and optionally a comment.

    A public key is a sequence of strings, each preceded by its four-byte length. The first is the type (RFC 4253 6.6).
    """
    kind, _, rest = line.partition(" ")
    try:
        blob = base64.b64decode(rest.split()[0] if rest else "", validate=True)
    except (binascii.Error, ValueError):
        return False
    parts = []
    while len(blob) >= 4:
        size = int.from_bytes(blob[:4])
        parts.append(blob[4 : 4 + size])
        if len(parts[-1]) < size:
            return False
        blob = blob[4 + size :]
    return not blob and len(parts) > 1 and parts[0] == kind.encode()
