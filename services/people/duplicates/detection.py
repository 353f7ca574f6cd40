"""Compares new or changed identities with possible duplicates, and publishes suspected pairs."""

from collections.abc import Mapping
from datetime import date

from services.people.duplicates import pairs
from services.people.duplicates.rules import Identity, agreeing_columns, build_identity
from services.people.store import PersonKey
from shared import events
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWork


async def detect_duplicates(
    uow: UnitOfWork,
    facts: FactStore,
    changed: Mapping[PersonKey, Identity],
    causes: Mapping[PersonKey, events.Cause],
    day: date,
) -> None:
    """Update these people's agreements with others, and publish newly suspected pairs.

    ``causes`` holds each person's newest source file. Previously suspected pairs are compared again.
    """
    if not changed:
        return
    comparable = {key: identity for key, identity in changed.items() if identity.digest}
    candidates = await pairs.find_candidates(uow.connection, comparable) if comparable else set()
    keys = {pairs.pair_key(vpd, person_id, other_id) for (vpd, person_id), (_, other_id) in candidates}
    keys |= await pairs.load_pair_keys(uow.connection, changed)
    if not keys:
        return
    people = {(vpd, person_id) for vpd, *both in keys for person_id in both}
    live = await facts.load_live(uow.connection, people)
    identities = {key: build_identity(live.get(key, ()), day) for key in people}
    agreements = {key: agreeing_columns(identities[key[0], key[1]], identities[key[0], key[2]]) for key in keys}
    for pair in await pairs.save_agreements(uow.connection, agreements):
        uow.emit(_build_event(pair, causes), *pair.key[1:], pair.revision)


def _build_event(pair: pairs.Pair, causes: Mapping[PersonKey, events.Cause]) -> events.DuplicatePersonSuspected:
    vpd, person_id, other_id = pair.key
    known = [causes[key] for key in ((vpd, person_id), (vpd, other_id)) if key in causes]
    cause = max(known, key=lambda cause: cause.file_no)
    return events.DuplicatePersonSuspected(
        vpd=vpd, cause=cause, person_id=person_id, other_person_id=other_id, agree=pair.agree
    )
