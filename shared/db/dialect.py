"""SQLAlchemy's dialect for asyncpg, without the ten round trips in which each engine inspects its server."""

from typing import Final

from sqlalchemy import Connection
from sqlalchemy.dialects import registry
from sqlalchemy.dialects.postgresql.asyncpg import PGDialect_asyncpg

DRIVER_NAME: Final = "postgresql+esrbridge"


class BridgeDialect(PGDialect_asyncpg):
    """Uses what the server announces when a session starts, and what the bridge requires anyway."""

    supports_statement_cache = True

    def initialize(self, connection: Connection) -> None:
        """Set what SQLAlchemy would otherwise ask the server."""
        version = connection.connection.driver_connection.get_server_version()  # type: ignore[union-attr]
        self.server_version_info = (version.major, version.micro)
        self.default_schema_name = "public"  # every table of ours names its schema
        self.default_isolation_level = "READ COMMITTED"  # our locking assumes it


registry.register(DRIVER_NAME.replace("+", "."), __name__, BridgeDialect.__name__)
