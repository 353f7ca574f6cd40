"""Publishes what has become of the completions that a file does not take."""

from collections.abc import Mapping
from typing import Any, Final

from services.outbound.model.completions import CompletionCase, NextStep
from shared import events
from shared.db.unit_of_work import UnitOfWork
from shared.events import Cause
from shared.events.terms import NO_CAUSE

WITHHELD_STATES: Final = ("withheld", "held_by_esr", "unsendable")
"""States that are published as withheld when a completion enters them."""


def publish_superseded(uow: UnitOfWork, vpd: str, case: CompletionCase, next_step: NextStep) -> None:
    """Publish a task when it opens, because ESR's next full file may already show that it was done."""
    listed = [task.reference for task in next_step.tasks if task not in case.known.tasks]
    amended = next_step.amendments.keys() - case.known.amendments.keys()
    for reference in sorted({*listed, *amended, *next_step.overwritten}):
        event = events.RecordSuperseded(vpd=vpd, cause=NO_CAUSE, person_id=case.person_id, reference=reference)
        uow.emit(event, reference)


def publish_if_withheld(uow: UnitOfWork, vpd: str, case: CompletionCase, next_step: NextStep) -> None:
    """Publish that a completion is withheld, once for each reason."""
    if next_step.state not in WITHHELD_STATES or (next_step.state, next_step.code) == (case.state, case.code):
        return
    revision = case.person.revision if case.person else 0
    cause = parse_cause(case.event_data)
    publish_withheld(uow, vpd, case.person_id, case.key, case.revision, next_step.code, cause, revision)
    if next_step.state == "unsendable":
        failed = events.DeliveryFailed(vpd=vpd, cause=cause, subject=case.key, code=next_step.code)
        uow.emit(failed, case.key, case.revision)


def publish_withheld(
    uow: UnitOfWork,
    vpd: str,
    person_id: str,
    key: str,
    revision: int,
    code: str,
    cause: Cause,
    person_revision: int = 0,
) -> None:
    """Publish that a completion is withheld, and why. ``cause`` is the completion's own cause."""
    event = events.CompletionWithheld(vpd=vpd, cause=cause, person_id=person_id, key=key, revision=revision, code=code)
    uow.emit(event, person_id, key, revision, code, person_revision)


def parse_cause(event_data: Mapping[str, Any]) -> Cause:
    """Return the cause of a stored event."""
    cause = event_data.get("cause")
    return Cause(**cause) if cause else NO_CAUSE
