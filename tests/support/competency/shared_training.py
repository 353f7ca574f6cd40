"""Training that one record shares with another."""

from datetime import date

from services.competency.training.translation.domain import PersonState, decide
from services.competency.training.translation.lms_records import read_lms_records
from services.competency.training.translation.shared_exports import TrainingSource, list_exports
from shared.events import RecordLink
from tests.support.competency.facts import (
    MAPPED,
)

TODAY, SOURCE = date(2026, 3, 10), "999-9000001"
DUPLICATE = RecordLink("999", "9000001", "duplicate", "active")


def export(*facts, link=DUPLICATE, mappings=MAPPED, earlier=()):
    decisions = list(decide(PersonState("employee"), facts, mappings, {}, TODAY).values())
    return list_exports(TrainingSource(SOURCE, decisions, read_lms_records(facts).live, mappings), link, earlier)
