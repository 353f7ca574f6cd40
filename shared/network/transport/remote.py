"""Creates remotes from the connections in ``bridge.yaml``."""

from contextlib import AbstractAsyncContextManager
from importlib import import_module
from typing import Final

from shared.common.config_types.connections import Connection
from shared.network.transport.port import Remote, Session

_REMOTE_CLASSES: Final = {
    "folder": ("shared.network.transport.folder", "FolderRemote"),
    "ftps": ("shared.network.transport.ftps", "FtpsRemote"),
    "sftp": ("shared.network.transport.sftp", "SftpRemote"),
}
"""Imported lazily, because loading the SSH library takes half a second."""


class LazyRemote:
    """A remote that reads its secret files on each connection.

    An unusable secret blocks only its own connection, and a replacement is picked up automatically.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def open(self) -> AbstractAsyncContextManager[Session]:
        """Connect. Raises ConfigurationError when a secret file cannot be used."""
        return make_remote(self._connection).open()


def make_remote(connection: Connection) -> Remote:
    """Create the remote for a connection. Raises ConfigurationError when a secret file cannot be used."""
    module, name = _REMOTE_CLASSES[connection.transport]
    remote: Remote = getattr(import_module(module), name)(connection)
    return remote
