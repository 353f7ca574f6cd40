"""An asyncpg connection that caches array type introspection for the whole process.

asyncpg queries the server for an array type's elements in every new session. That takes 10 to 20 ms, longer than most
of the work for which a session is opened.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, ClassVar, Final

from asyncpg import Connection

FIRST_OF_ITS_OWN: Final = 16_384
"""Types from this OID on were created in the database. Lower ones are the same on every server."""


@dataclass(frozen=True, slots=True)
class _NoStatement:
    """Stands in for the introspection statement. It has a name, so asyncpg assumes no unnamed one was replaced."""

    name: str = "known"


class Session(Connection):
    """A standard asyncpg connection, except that type introspection is cached."""

    known: ClassVar[dict[frozenset[int], Any]] = {}

    async def _introspect_types(
        self,
        typeoids: Iterable[int],
        timeout: float | None,  # noqa: ASYNC109 - the driver's
    ) -> tuple[Any, Any]:
        wanted = frozenset(typeoids)
        if wanted in self.known:
            return self.known[wanted], _NoStatement()
        types, statement = await super()._introspect_types(typeoids, timeout)  # type: ignore[no-untyped-call]
        if max(wanted) < FIRST_OF_ITS_OWN:
            self.known[wanted] = types
        return types, statement
