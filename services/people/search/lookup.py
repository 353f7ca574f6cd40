"""Answers whom a name or number means: one person, a choice or nobody.

Only a whole name, a whole e-mail address or a number means a person. Whatever merely resembles a name is offered as a
choice, even if only one person has such a name, because the caller may be about to erase or link them.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.duplicates.pairs import load_duplicate_groups
from services.people.search import numbers
from services.people.search.index_cache import SearchIndexCache
from services.people.search.matching import EXACT, is_whole_name
from services.people.search.profiles import format_name, load_scope
from shared.common.person_numbers import EmployeeNumber, Number, NumberKind, PersonId, list_readings, read_qualified
from shared.contracts.staff.lookup import Answer, Candidate, Choice, LookupQuery, LookupResult, Nobody, OnePerson
from shared.db.engine import TrustReader
from shared.events import Person
from shared.formats.positions import position_title

MAX_CANDIDATES: Final = 20

Matches = dict[PersonId, NumberKind | None]
"""The records that a text fits, each with the kind of number that it is for them, or None for their name."""

_FROM_EMPLOYEE_NUMBER: Final = frozenset({NumberKind.EMPLOYEE, NumberKind.ASSIGNMENT})
"""A first assignment's number is the employee number, so whoever has one of them explains the other."""


async def look_up(reader: TrustReader, cache: SearchIndexCache, vpd: str, query: LookupQuery) -> LookupResult:
    """Return the answer. Someone outside the query's organisations counts as nobody."""
    async with reader.trust(vpd) as connection:
        return await _TrustLookup(connection, cache, vpd).look_up(query)


def list_person_ids(answer: Answer) -> list[PersonId]:
    """Return the person ID of everyone whom an answer names."""
    if isinstance(answer, Choice):
        return [candidate.person_id for candidate in answer.candidates]
    return [answer.person_id] if isinstance(answer, OnePerson) else []


@dataclass(frozen=True, slots=True)
class _TrustLookup:
    """Looks up the people of one trust."""

    connection: AsyncConnection
    cache: SearchIndexCache
    vpd: str

    async def look_up(self, query: LookupQuery) -> LookupResult:
        if query.hash_key:
            hashed = await numbers.find_by_hash(self.connection, self.vpd, bytes.fromhex(query.hash_key), query.text)
            linked = await self._keep_in_scope(dict.fromkeys(hashed, NumberKind.PERSON_ID), query.within)
            return LookupResult(found=await self._decide(linked, query), unmatched=[])
        matches, unmatched = await self._match_numbers(query.text)
        if query.within or not _may_be_number(query.text):  # a failed record has no organisation
            unmatched = []
        else:
            matches = {held.person_id: held.kind for held in query.held} | matches
        if _may_be_name(query.text, matches):
            matches = await self._match_whole_names(query.text) | matches
        matches = await self._keep_in_scope(matches, query.within)
        if not matches and query.shows_names and _may_be_name(query.text, {}):
            return LookupResult(found=await self._suggest(query), unmatched=unmatched)
        return LookupResult(found=await self._decide(matches, query), unmatched=unmatched)

    async def _match_numbers(self, text: str) -> tuple[Matches, list[Number]]:
        matches: Matches = {}
        unmatched = []
        explained: set[NumberKind] = set()
        for number in list_readings(self.vpd, text):
            holders = await numbers.find_holders(self.connection, self.vpd, number)
            matches = dict.fromkeys(holders, number.kind) | matches
            if not holders:
                unmatched.append(number)
            elif number.kind in _FROM_EMPLOYEE_NUMBER:
                explained |= _FROM_EMPLOYEE_NUMBER
        if matches:
            explained.add(NumberKind.FOREIGN)
        return matches, [number for number in unmatched if number.kind not in explained]

    async def _match_whole_names(self, text: str) -> Matches:
        index = await self.cache.load(self.connection, self.vpd)
        exact = [person_id for person_id, score in index.score_records(text).items() if score >= EXACT]
        people = await self.cache.load_people(self.connection, self.vpd, exact)
        named = [person for person in people.values() if "@" in text or is_whole_name(text, person)]
        return {PersonId(person.same_as or person.person_id): None for person in named}

    async def _keep_in_scope(self, matches: Matches, within: str) -> Matches:
        scope = await load_scope(self.connection, self.vpd, within)
        if scope is None:
            return matches
        index = await self.cache.load(self.connection, self.vpd)
        return {person_id: kind for person_id, kind in matches.items() if index.rank({person_id: EXACT}, scope)}

    async def _suggest(self, query: LookupQuery) -> Choice | Nobody:
        index = await self.cache.load(self.connection, self.vpd)
        scope = await load_scope(self.connection, self.vpd, query.within)
        ranked = index.rank(index.score_records(query.text), scope)
        if not ranked:
            return Nobody(answer="nobody")
        return await self._offer({PersonId(person_id): None for person_id, _ in ranked}, query)

    async def _decide(self, matches: Matches, query: LookupQuery) -> Answer:
        """Count the people behind the records, of which several may be one person's."""
        merged = await load_duplicate_groups(self.connection, [(self.vpd, person_id) for person_id in matches])
        groups = {merged.get((self.vpd, person_id), (person_id,)): person_id for person_id in sorted(matches)}
        if not groups:
            return Nobody(answer="nobody")
        if len(groups) > 1:
            return await self._offer({person_id: matches[person_id] for person_id in groups.values()}, query)
        (group,) = groups
        people = await self.cache.load_people(self.connection, self.vpd, list(group))
        primary_first = sorted(group, key=lambda person_id: person_id not in people or bool(people[person_id].same_as))
        (own,) = await numbers.load_numbers(self.connection, self.vpd, [primary_first])
        named = [person_id for person_id in own.person_ids if person_id in matches]
        by_id = [person_id for person_id in named if matches[person_id] is NumberKind.PERSON_ID]
        return OnePerson(answer="one", person_id=(by_id or named)[0], **dict(own))

    async def _offer(self, matches: Matches, query: LookupQuery) -> Choice:
        shown = list(matches)[:MAX_CANDIDATES]
        people: Mapping[str, Person] = {}
        if query.shows_names:
            people = await self.cache.load_people(self.connection, self.vpd, list(shown))
        candidates = [_describe(person_id, matches[person_id], people.get(person_id)) for person_id in shown]
        return Choice(answer="choice", candidates=candidates, total=len(matches))


def _may_be_number(text: str) -> bool:
    """Whether a text is worth seeking in other services. A non-staff reference may be a single word."""
    return any(map(str.isdigit, text)) or len(text.split()) == 1


def _may_be_name(text: str, matches: Matches) -> bool:
    """Whether the names need searching. Their index is slow to build, and most numbers need none."""
    is_number = bool(matches) and any(map(str.isdigit, text))
    return any(map(str.isalpha, text)) and not (is_number or read_qualified(text))


def _describe(person_id: PersonId, kind: NumberKind | None, person: Person | None) -> Candidate:
    if person is None:
        return Candidate(person_id=person_id, kind=kind)
    return Candidate(
        person_id=person_id,
        kind=kind,
        name=format_name(person),
        employee_number=EmployeeNumber(person.employee_number),
        post=", ".join(filter(None, (position_title(person.position_name), person.organisation_name))),
    )
