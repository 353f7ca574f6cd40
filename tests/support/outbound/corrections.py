"""Events that correct training in the LMS."""

from typing import Any

from shared import events
from shared.events import TrainingCopy
from tests.service.outbound.bench import FEED, VPD, OutboundBench, make_person

PERSON = "9000001"
EARLY, WRONG, LATE = "2025-06-01", "2026-02-01", "2026-02-10"


def make_event(kind: type[events.Event], revision: int, **fields: Any) -> events.Event:
    return kind(**({"vpd": VPD, "cause": FEED, "person_id": PERSON, "key": "1", "revision": revision} | fields))


def achieved(revision: int, day: str, *replaces: TrainingCopy, **fields: Any) -> events.Event:
    fields = {"certification": "FIRE", "competence_name": "Fire", "achieved_on": day, "replaces": replaces} | fields
    return make_event(events.CompetenceAchieved, revision, **fields)


def evidence(revision: int, day: str, *replaces: TrainingCopy, **fields: Any) -> events.Event:
    fields = {"competence_name": "Fire", "achieved_on": day, "replaces": replaces} | fields
    return make_event(events.EvidenceRecorded, revision, **fields)


def superseded(revision: int, *replaces: TrainingCopy) -> events.Event:
    return make_event(events.CompetenceSuperseded, revision, replaces=replaces)


def deleted(revision: int, *copies: TrainingCopy, **fields: Any) -> events.Event:
    return make_event(events.CompetenceWithdrawn, revision, **({"withdraw": True, "copies": copies} | fields))


def history(*days: str, person_id: str = PERSON, revision: int = 1) -> events.Event:
    completions = tuple(events.LmsCompletion("FIRE", day) for day in days)
    return events.TrainingHistoryChanged(
        vpd=VPD, cause=FEED, person_id=person_id, revision=revision, completions=completions
    )


async def set_up(outbound: OutboundBench) -> None:
    outbound.lms.add_certification("FIRE", "Fire", 12)
    outbound.lms.add_certification("IPC", "Infection", 12)
    await outbound.sync_people(make_person())


async def sync(outbound: OutboundBench, *received: events.Event) -> None:
    """Handle each event and bring the LMS up to date before the next."""
    for event in received:
        await outbound.handle_events(event)
        await outbound.reconcile()


def list_copies(outbound: OutboundBench) -> list[tuple[str, str]]:
    """Return the certification (empty for evidence) and day of everything in the LMS."""
    rows = [*(row for rows in outbound.lms.certifications().values() for row in rows), *outbound.lms.evidence()]
    return sorted((row.get("certification", ""), row["completed_on"]) for row in rows)
