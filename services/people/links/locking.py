"""Locks people together with every record whose links depend on them."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import date

from sqlalchemy.ext.asyncio import AsyncConnection

from services.people import store
from services.people.derivation.non_staff import list_entries, select_entry
from services.people.derivation.partners import Partners
from services.people.derivation.slices import NonStaff
from services.people.derivation.transitions import NON_STAFF
from services.people.duplicates import pairs
from services.people.duplicates.pairs import PairKey, PairState
from services.people.duplicates.rules import Identity, build_identity
from services.people.links.candidates import find_cross_pairs
from services.people.links.model import CrossKey, CrossPair
from services.people.store import PersonKey, StoredPerson
from shared.db.facts import FactStore
from shared.facts import Fact


@dataclass(frozen=True, slots=True)
class LockedRecords:
    """Locked people with their facts. Both records of every pair are included."""

    stored: dict[PersonKey, StoredPerson]
    facts: dict[PersonKey, list[Fact]]
    identities: dict[PersonKey, Identity]
    pairs: dict[PairKey, PairState]
    """Pairs that are open or confirmed, or that have to be compared. A pair that is not stored yet is ``gone``."""
    to_compare: set[PairKey]
    """The pairs in which an identity has changed."""
    entries: dict[PersonKey, NonStaff]
    """The entries in the non-staff register that apply today."""
    partners: Mapping[str, Partners]
    cross_pairs: dict[CrossKey, CrossPair]


async def lock_related(
    connection: AsyncConnection,
    facts: FactStore,
    people: Iterable[PersonKey],
    partners: Mapping[str, Partners],
    day: date,
) -> LockedRecords:
    """Lock people and their related records, in key order.

    The related records are known only once the people are locked. Locking them afterwards could deadlock, so the locks
    are released by rolling back to a savepoint, and the larger set is locked from the start.
    """
    keys = set(people)
    while True:
        async with connection.begin_nested() as savepoint:
            records = await _lock_and_load(connection, facts, keys, partners, day)
            related = {(vpd, person_id) for vpd, *both in records.pairs for person_id in both}
            related |= {key for pair in records.cross_pairs for key in (pair.first, pair.second)}
            if related <= keys:
                return records
            await savepoint.rollback()
        keys |= related


async def _lock_and_load(
    connection: AsyncConnection, facts: FactStore, keys: set[PersonKey], partners: Mapping[str, Partners], day: date
) -> LockedRecords:
    stored = await store.lock_people(connection, keys)
    loaded = await facts.load_live(connection, stored)
    live = {key: loaded.get(key, []) for key in stored}
    identities = {key: build_identity(live[key], day) for key in stored}
    changed = {key: identity for key, identity in identities.items() if identity.digest != stored[key].identity}
    comparable = {key: identity for key, identity in changed.items() if identity.digest}
    candidates = await pairs.find_candidates(connection, comparable) if comparable else set()
    states: dict[PairKey, PairState] = {
        pairs.pair_key(vpd, person_id, other_id): "gone" for (vpd, person_id), (_, other_id) in candidates
    }
    states |= await pairs.load_pair_states(connection, keys)
    to_compare = {pair for pair in states if (pair[0], pair[1]) in changed or (pair[0], pair[2]) in changed}
    relevant = {pair: state for pair, state in states.items() if state in ("open", "same") or pair in to_compare}
    listed = [key for key in stored if key[1].startswith(NON_STAFF) and live[key]]
    entries = {key: select_entry(list_entries(live[key]), day) for key in listed}
    cross_pairs = await find_cross_pairs(connection, partners, live, identities, entries)
    return LockedRecords(stored, live, identities, relevant, to_compare, entries, partners, cross_pairs)
