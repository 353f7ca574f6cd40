"""Updates the pairs of locked records, and gives each derived person their links."""

from collections.abc import Mapping
from datetime import date, datetime

from msgspec.structs import replace
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.result import DerivedPerson
from services.people.derivation.transitions import NON_STAFF, event_for_state
from services.people.duplicates import detection
from services.people.duplicates.pairs import Pair
from services.people.links import between_trusts, placements, shared_site, store, within_trust
from services.people.links.locking import LockedRecords
from services.people.links.merging import merge_returners
from services.people.links.model import CrossPairs, Groups, LinkableRecord, RecordKey
from shared.db.unit_of_work import UnitOfWork
from shared.platform.erasure import register


async def add_links(
    uow: UnitOfWork, locked: LockedRecords, derived: dict[RecordKey, DerivedPerson], now: datetime
) -> list[Pair]:
    """Set ``links`` and ``same_as`` in ``derived``. Return the pairs within a trust whose agreement has changed."""
    connection = uow.connection
    changed_pairs = await detection.compare_pairs(connection, locked.to_compare, locked.identities)
    states = locked.pairs | {pair.key: pair.state for pair in changed_pairs}
    if states:
        expected = {key: _bring_forward(result) for key, result in derived.items()}
        states |= await merge_returners(uow, states, _list_records(locked, expected), now)
    groups = within_trust.build_groups(within_trust.select_pairs(states, "same"))
    derived |= {key: _bring_forward(derived[key]) for key in groups}
    within_trust.mark_duplicates(derived, groups)
    records = _list_records(locked, derived)
    published = {
        key for key, record in records.items() if record.is_in_scope or event_for_state(locked.stored[key].person)
    }
    links = within_trust.build_links(groups, within_trust.select_pairs(states, "open"), locked.identities, published)
    cross_pairs = await _update_cross_pairs(connection, locked, records, groups, now.date())
    for key, link in between_trusts.build_links(cross_pairs, groups):
        links[key].append(link)
    crossing = [
        link for before in locked.stored.values() for link in before.person.links if between_trusts.is_crossing(link)
    ]
    erased = await register.find(connection, [(link.vpd, link.person_id) for link in crossing])
    for key, before in locked.stored.items():
        own_links = links[key] + between_trusts.list_ended_links(before.person.links, locked.partners[key[0]])
        own_links += between_trusts.list_erased_links(key, before.person.links, own_links, cross_pairs, erased)
        if own_links:
            derived[key] = replace(derived[key], person=replace(derived[key].person, links=tuple(sorted(own_links))))
    return [pair for pair in changed_pairs if states[pair.key] == pair.state]


def _bring_forward(result: DerivedPerson) -> DerivedPerson:
    """A returner's future hire keeps their account open, as an offer does."""
    return replace(result, person=result.upcoming) if result.upcoming else result


def _list_records(locked: LockedRecords, derived: Mapping[RecordKey, DerivedPerson]) -> dict[RecordKey, LinkableRecord]:
    return {
        key: LinkableRecord(result.person, locked.identities[key], locked.entries.get(key))
        for key, result in derived.items()
    }


async def _update_cross_pairs(
    connection: AsyncConnection,
    locked: LockedRecords,
    records: Mapping[RecordKey, LinkableRecord],
    groups: Groups,
    day: date,
) -> CrossPairs:
    before = locked.cross_pairs
    placed, unlinked = placements.update_pairs(before, records, locked.partners, day)
    after = placed | shared_site.update_pairs(before | placed, records, groups)
    await store.save_pairs(connection, {key: pair for key, pair in after.items() if pair != before[key]})
    await store.replace_unlinked(
        connection,
        [key for key in records if key[1].startswith(NON_STAFF)],
        {key: (locked.entries[key].employer_vpd, reason) for key, reason in unlinked.items()},
    )
    return after
