"""Publishes which certifications are mapped, and to what, so that ``ingest`` has the LMS show that and renew no others.

It compares the active mappings with the last list, so it does not matter how they came to change.
"""

import msgspec

from services.competency.training.mappings.store import MappedList, load_mapped_list, update_mapped_lists
from shared.common.upgrade import Upgrade
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events import CertificationsMapped, MappedCompetence
from shared.events.terms import NO_CAUSE


async def publish_changes(work: UnitOfWorkFactory, upgrade: Upgrade) -> int:
    """Publish each trust's list if it has changed, and return how many had."""
    if upgrade.is_unfinished:  # an earlier ingest service would drop the event
        return 0
    async with work.unit() as uow:
        changed = await update_mapped_lists(uow.connection)
        for mapped in changed:
            _publish(uow, mapped)
    return len(changed)


async def republish_mapped(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Republish the last list."""
    del after, limit
    mapped = await load_mapped_list(uow.connection, vpd)
    if mapped:
        _publish(uow, mapped)
    return ""


def _publish(uow: UnitOfWork, mapped: MappedList) -> None:
    names = tuple(sorted(set(mapped.certifications)))
    competences = msgspec.convert(mapped.competences, tuple[MappedCompetence, ...])
    event = CertificationsMapped(
        vpd=mapped.vpd, cause=NO_CAUSE, number=mapped.number, certifications=names, competences=competences
    )
    uow.emit(event, event.number)
