"""SQLAlchemy's dialect for asyncpg, without the ten round trips in which each engine inspects its server."""

from typing import Any, Final

from sqlalchemy import Connection
from sqlalchemy.dialects import registry
from sqlalchemy.dialects.postgresql.asyncpg import PGDialect_asyncpg
from sqlalchemy.engine.interfaces import DBAPIConnection, IsolationLevel

DRIVER_NAME: Final = "postgresql+esrbridge"


class BridgeDialect(PGDialect_asyncpg):
    """Uses what the server announces when a session starts, and what the bridge requires anyway."""

    supports_statement_cache = True

    def get_default_isolation_level(self, _: DBAPIConnection) -> IsolationLevel:
        """Return the level that our locking assumes."""
        return "READ COMMITTED"

    def _get_default_schema_name(self, _: Connection) -> str:
        return "public"  # every table of ours names its schema

    def _get_server_version_info(self, connection: Connection) -> tuple[int, int]:
        version = _get_session(connection).get_server_version()
        return version.major, version.micro

    def _set_backslash_escapes(self, connection: Connection) -> None:
        self._backslash_escapes = _get_session(connection).get_settings().standard_conforming_strings == "off"


def _get_session(connection: Connection) -> Any:  # noqa: ANN401 - asyncpg's untyped connection
    return connection.connection.driver_connection


registry.register(DRIVER_NAME.replace("+", "."), __name__, BridgeDialect.__name__)
