"""An asyncpg connection that caches array type introspection for the whole process.

asyncpg queries the server for an array type's elements in every new session. That takes 10 to 20 ms, longer than most
of the work for which a session is opened.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, ClassVar, Final

from asyncpg import Connection

FIRST_USER_OID: Final = 16_384
"""Types from this OID on were created in the database. Lower ones are the same on every server."""


@dataclass(frozen=True, slots=True)
class _NoStatement:
    """Stands in for the introspection statement. It has a name, so asyncpg assumes no unnamed one was replaced."""

    name: str = "known"


class TypeCachingConnection(Connection):
    """A standard asyncpg connection, except that type introspection is cached."""

    type_cache: ClassVar[dict[frozenset[int], Any]] = {}

    async def _introspect_types(
        self,
        typeoids: Iterable[int],
        timeout: float | None,  # noqa: ASYNC109 - the driver's
    ) -> tuple[Any, Any]:
        oids = frozenset(typeoids)
        if oids in self.type_cache:
            return self.type_cache[oids], _NoStatement()
        types, statement = await super()._introspect_types(typeoids, timeout)  # type: ignore[no-untyped-call]
        if max(oids) < FIRST_USER_OID:
            self.type_cache[oids] = types
        return types, statement
