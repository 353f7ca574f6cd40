"""Compares new or changed identities with possible duplicates, and publishes suspected pairs."""

from collections.abc import Iterable, Mapping

from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.duplicates import pairs
from services.people.duplicates.rules import Identity, agreeing_columns
from services.people.store import PersonKey
from shared import events
from shared.db.unit_of_work import UnitOfWork


async def compare_pairs(
    connection: AsyncConnection, keys: Iterable[pairs.PairKey], identities: Mapping[PersonKey, Identity]
) -> list[pairs.Pair]:
    """Store the columns in which these pairs agree, and return the pairs that have changed."""
    agreements = {key: agreeing_columns(identities[key[0], key[1]], identities[key[0], key[2]]) for key in keys}
    return await pairs.save_agreements(connection, agreements)


def publish_suspicions(
    uow: UnitOfWork, changed: Iterable[pairs.Pair], causes: Mapping[PersonKey, events.Cause]
) -> None:
    """Publish the changed pairs that are open. ``causes`` holds each person's newest source file."""
    for pair in changed:
        if pair.state == "open":
            vpd, person_id, other_id = pair.key
            cause = max(causes[vpd, person_id], causes[vpd, other_id], key=lambda cause: cause.file_no)
            event = events.DuplicatePersonSuspected(
                vpd=vpd, cause=cause, person_id=person_id, other_person_id=other_id, agree=pair.agree
            )
            uow.emit(event, person_id, other_id, pair.revision)
