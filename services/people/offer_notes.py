"""Stores when the bridge learned of each offer that has no date; see ``derivation.offers``."""

from collections.abc import Mapping
from datetime import date

from sqlalchemy import delete, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.offers import NOTE_ENTITY, read_notes, update_notes
from services.people.schema import FACTS
from services.people.store import PersonKey
from shared.db.facts import FactStore
from shared.facts import Fact, newest


async def note_offers(
    connection: AsyncConnection, fact_store: FactStore, facts: Mapping[PersonKey, list[Fact]], day: date
) -> Mapping[PersonKey, list[Fact]]:
    """Bring people's notes up to date, and return their facts with these. The caller must hold their locks."""
    changed: dict[PersonKey, list[Fact]] = {}
    for (vpd, person_id), own in facts.items():
        notes = update_notes(own, day)
        if notes != read_notes(own):
            others = [fact for fact in own if fact.entity != NOTE_ENTITY]
            added = [Fact(vpd, NOTE_ENTITY, person_id, name, person_id, newest(own), notes[name]) for name in notes]
            changed[vpd, person_id] = others + added
    if changed:
        is_theirs = tuple_(FACTS.c.vpd, FACTS.c.owner).in_(list(changed))
        await connection.execute(delete(FACTS).where(is_theirs, FACTS.c.entity == NOTE_ENTITY))
        replacements = [fact for own in changed.values() for fact in own if fact.entity == NOTE_ENTITY]
        await fact_store.save(connection, replacements)
    return {**facts, **changed}
