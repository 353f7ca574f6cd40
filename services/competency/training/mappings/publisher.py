"""Publishes which certifications are mapped, and to what, so that ``ingest`` has the LMS show that and renew no others.

It compares the active mappings with the last list, so it does not matter how they came to change.
"""

from collections.abc import Callable

import msgspec

from services.competency.training.mappings.catalogue_changes.views import load_open_changes
from services.competency.training.mappings.directions import NO_DIRECTION, describe_mappings
from services.competency.training.mappings.store import (
    MappedList,
    load_mapped_list,
    lock_changed_mappings,
    save_mapped_list,
)
from services.competency.training.store.definitions import load_catalogue
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events import CatalogueQuestion, CertificationsMapped, MappedCompetence
from shared.events.terms import NO_CAUSE
from shared.formats.framework.meanings import Framework


async def publish_changes(work: UnitOfWorkFactory, get_framework: Callable[[str], Framework]) -> int:
    """Publish each trust's list if it may have changed, and return how many were published."""
    today = work.clock.today()
    async with work.unit() as uow:
        changed = await lock_changed_mappings(uow.connection)
        for trust in changed:
            catalogue = await load_catalogue(uow.connection, trust.vpd, trust.mappings, get_framework(trust.vpd))
            competences = msgspec.to_builtins(describe_mappings(catalogue, today))
            questions = []
            if trust.may_have_questions:
                changes = await load_open_changes(uow.connection, trust.vpd, catalogue, today)
                questions = msgspec.to_builtins(changes.list_questions())
            _publish(uow, await save_mapped_list(uow.connection, trust, competences, questions))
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
    described = msgspec.convert(mapped.competences, list[MappedCompetence])
    # A plugin would show a direction that it does not know as both ways.
    competences = tuple(item for item in described if item.direction != NO_DIRECTION)
    event = CertificationsMapped(
        vpd=mapped.vpd,
        cause=NO_CAUSE,
        number=mapped.number,
        certifications=names,
        competences=competences,
        questions=msgspec.convert(mapped.questions, tuple[CatalogueQuestion, ...]),
    )
    uow.emit(event, event.number)
