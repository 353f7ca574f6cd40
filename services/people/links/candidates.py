"""Finds the records in partner trusts that may be linked to these people. Without partners it runs no query."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.partners import Partners
from services.people.derivation.slices import NonStaff
from services.people.duplicates import pairs
from services.people.duplicates.rules import Identity
from services.people.links import store
from services.people.links.model import NO_PAIR, CrossKey, CrossPair, CrossPairs, RecordKey, make_shared_site_key
from services.people.links.placements import fold_number, names_employee
from shared.facts import Fact

_Wanted = dict[tuple[str, str], dict[str, set[RecordKey]]]
"""Records by their own and the other trust's VPD, and by folded employee number."""


async def find_cross_pairs(
    connection: AsyncConnection,
    partners: Mapping[str, Partners],
    facts: Mapping[RecordKey, Sequence[Fact]],
    identities: Mapping[RecordKey, Identity],
    entries: Mapping[RecordKey, NonStaff],
) -> dict[CrossKey, CrossPair]:
    """Return the stored and the possible pairs of these people. A pair that is not stored yet is ``NO_PAIR``."""
    people = [key for key in facts if partners[key[0]].vpds]
    if not people:
        return {}
    stored = await store.load_pairs(connection, people, partners)
    candidates = await _find_on_shared_sites(connection, partners, identities)
    candidates |= await _find_employees(connection, partners, entries, stored)
    candidates |= await _find_entries(connection, partners, facts)
    return dict.fromkeys(candidates, NO_PAIR) | stored


async def _find_on_shared_sites(
    connection: AsyncConnection, partners: Mapping[str, Partners], identities: Mapping[RecordKey, Identity]
) -> set[CrossKey]:
    by_partner: dict[str, dict[RecordKey, Identity]] = defaultdict(dict)
    for key, identity in identities.items():
        for partner in partners[key[0]].shared_site if identity.digest else ():
            by_partner[partner][key] = identity
    return {
        make_shared_site_key(*both)
        for partner, wanted in by_partner.items()
        for both in await pairs.find_candidates_in(connection, partner, wanted)
    }


async def _find_employees(
    connection: AsyncConnection,
    partners: Mapping[str, Partners],
    entries: Mapping[RecordKey, NonStaff],
    stored: CrossPairs,
) -> set[CrossKey]:
    """Return the employers' records that these entries name, except for entries that are linked already."""
    linked = {
        key.first
        for key, pair in stored.items()
        if pair.state == "same" and key.first in entries and names_employee(entries[key.first], key, pair)
    }
    wanted: _Wanted = defaultdict(lambda: defaultdict(set))
    for key, entry in entries.items():
        if key not in linked and entry.employer_vpd in partners[key[0]].employers and entry.employee_number:
            wanted[key[0], entry.employer_vpd][fold_number(entry.employee_number)].add(key)
    return {
        CrossKey("placement", host_key, (employer, person_id))
        for (_, employer), by_number in wanted.items()
        for number, person_id in await store.find_employees(connection, employer, by_number)
        for host_key in by_number[number]
    }


async def _find_entries(
    connection: AsyncConnection, partners: Mapping[str, Partners], facts: Mapping[RecordKey, Sequence[Fact]]
) -> set[CrossKey]:
    """Return the hosts' entries that name these employees."""
    wanted: _Wanted = defaultdict(lambda: defaultdict(set))
    for key, own_facts in facts.items():
        for host in partners[key[0]].hosts:
            for fact in own_facts:
                if fact.entity == "person" and (number := fold_number(fact.data.get("employee_number", ""))):
                    wanted[key[0], host][number].add(key)
    return {
        CrossKey("placement", (host, person_id), employee_key)
        for (employer, host), by_number in wanted.items()
        for number, person_id in await store.find_entries(connection, host, employer, by_number)
        for employee_key in by_number[number]
    }
