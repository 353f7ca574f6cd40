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

COMMON_ARRAYS: Final = frozenset({199, 1000, 1001, 1005, 1007, 1015, 1016, 1022, 1182, 1185, 3807})
"""The OIDs of arrays of json, bool, bytea, int2, int4, varchar, int8, float8, date, timestamptz and jsonb.

Asking for all of them costs as much as asking for one.
"""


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
        oids = COMMON_ARRAYS.union(typeoids)
        if oids in self.type_cache:
            return self.type_cache[oids], _NoStatement()
        types, statement = await super()._introspect_types(oids, timeout)  # type: ignore[no-untyped-call]
        if max(oids) < FIRST_USER_OID:
            self.type_cache[oids] = types
        return types, statement
