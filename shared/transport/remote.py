"""From ``bridge.yaml`` to the other sides."""

from contextlib import AbstractAsyncContextManager
from importlib import import_module
from typing import Final

from shared.config_types.connections import Connection
from shared.transport.port import Remote, Session

_MADE_BY: Final = {
    "folder": ("shared.transport.folder", "FolderRemote"),
    "ftps": ("shared.transport.ftps", "FtpsRemote"),
    "sftp": ("shared.transport.sftp", "SftpRemote"),
}
"""By name: loading an SSH library takes half a second, which only those spend who use it."""


class LaterRemote:
    """The other side of a connection, whose secret files are read at each visit.

    One that cannot be used keeps its own connection waiting and nobody else, and another is taken up by itself.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def open(self) -> AbstractAsyncContextManager[Session]:
        """Connect. Raises ConfigurationError when a secret file cannot be used."""
        return make_remote(self._connection).open()


def make_remote(connection: Connection) -> Remote:
    """Return the other side of a connection. Raises ConfigurationError when a secret file cannot be used."""
    module, name = _MADE_BY[connection.transport]
    made: Remote = getattr(import_module(module), name)(connection)
    return made
