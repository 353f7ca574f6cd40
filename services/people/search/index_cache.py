"""Keeps each trust's search index in memory, and checks it against the database on every search.

A row's ``xmin`` changes with each write, whichever replica made it, so only changed people are read again.
"""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.search.matching import SearchEntry, SearchIndex, build_entry
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import Person

MAX_CACHED_PEOPLE: Final = 60_000
"""Beyond this, the trusts that were searched longest ago are dropped. The latest always stays."""
_PEOPLE_PER_READ: Final = 2000
"""Other requests and messages are served between reads."""

PeopleLoader = Callable[[AsyncConnection, str, list[str]], Awaitable[dict[str, Person]]]
"""Returns a trust's people by person ID."""

_FINGERPRINT: Final = text(
    "SELECT count(*), COALESCE(sum(hashtextextended(person_id || ' ' || CAST(xmin AS text), 0)), 0) "
    "FROM people.people WHERE vpd = :vpd"
)
_ERASED: Final = text("SELECT person_id FROM settings.erased_people WHERE vpd = :vpd")
_VERSIONS: Final = text("SELECT person_id, CAST(xmin AS text) FROM people.people WHERE vpd = :vpd")


@dataclass(frozen=True, slots=True)
class _CachedTrust:
    fingerprint: tuple[object, ...]
    versions: dict[str, str]
    entries: dict[str, SearchEntry]
    index: SearchIndex


class SearchIndexCache:
    """The search indexes of the trusts that were searched most recently."""

    def __init__(self, load_people: PeopleLoader) -> None:
        self.load_people = load_people
        self._trusts: dict[str, _CachedTrust] = {}
        self._locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

    async def load(self, connection: AsyncConnection, vpd: str) -> SearchIndex:
        """Return a trust's index, up to date."""
        async with self._locks[vpd]:
            fingerprint = tuple((await connection.execute(_FINGERPRINT, {"vpd": vpd})).one())
            cached = self._trusts.pop(vpd, None)
            if cached is None or cached.fingerprint != fingerprint:
                cached = await _refresh(self.load_people, connection, vpd, fingerprint, cached)
            room = MAX_CACHED_PEOPLE - len(cached.entries)
            while self._trusts and sum(len(trust.entries) for trust in self._trusts.values()) > room:
                del self._trusts[next(iter(self._trusts))]
            self._trusts[vpd] = cached
            return cached.index

    async def drop_erased(self, work: UnitOfWorkFactory) -> int:
        """Drop the indexes that hold someone who has been erased since, without waiting for the next search."""
        for vpd, cached in list(self._trusts.items()):
            async with work.reading() as connection:
                erased = await connection.scalars(_ERASED, {"vpd": vpd})
            if any(person_id in cached.entries for person_id in erased):
                self._trusts.pop(vpd, None)
        return 0


async def _refresh(
    load_people: PeopleLoader,
    connection: AsyncConnection,
    vpd: str,
    fingerprint: tuple[object, ...],
    before: _CachedTrust | None,
) -> _CachedTrust:
    versions: dict[str, str] = {row[0]: row[1] for row in await connection.execute(_VERSIONS, {"vpd": vpd})}
    entries = {}
    if before is not None:
        entries = {key: entry for key, entry in before.entries.items() if versions.get(key) == before.versions[key]}
    changed = [person_id for person_id in versions if person_id not in entries]
    for start in range(0, len(changed), _PEOPLE_PER_READ):
        people = await load_people(connection, vpd, changed[start : start + _PEOPLE_PER_READ])
        entries |= {person_id: build_entry(person) for person_id, person in people.items()}
    return _CachedTrust(fingerprint, versions, entries, SearchIndex(entries.values()))
