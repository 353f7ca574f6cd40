"""Turns the services' answers about training, misses and tasks into rows. No I/O."""

from collections.abc import Sequence
from typing import Final

from services.console.explanations.presence import Presence
from services.console.explanations.subjects import locate_training
from shared.common.clock import LONDON
from shared.contracts.attention.answers import PersonAnswers
from shared.contracts.attention.outcomes import OutcomeMiss
from shared.contracts.attention.tasks import OperatorTask
from shared.contracts.warehouse.sources import ListedTraining
from shared.warehouse.people import parse_day
from shared.warehouse.tables import MissRow, TaskRow, TrainingRow

_PASSING_CAUSES: Final = frozenset({"waiting", "lms_down"})
"""These can give way to another cause while the stamps of a person's training stay the same."""


def build_training_row(training: ListedTraining, answers: PersonAnswers) -> TrainingRow:
    """Return some training's row, with the answers that the person's page gives."""
    in_esr, in_lms = locate_training([training], answers)
    return TrainingRow(
        training.training_id,
        parse_day(training.achieved_on),
        training.title,
        training.subject_id,
        training.competence_id,
        parse_day(training.expires_on),
        training.state,
        training.origin,
        *_to_columns(in_esr),
        *_to_columns(in_lms),
    )


def is_settled(rows: Sequence[TrainingRow]) -> bool:
    """Whether a person's rows stay right for as long as their stamps do."""
    return all(_PASSING_CAUSES.isdisjoint((row.esr_cause, row.lms_cause)) for row in rows)


def build_miss_row(miss: OutcomeMiss) -> MissRow:
    """Return a miss's row."""
    return MissRow(
        outcome=miss.outcome,
        certification=miss.subject,
        reason=miss.reason,
        detail=miss.detail,
        cause=miss.cause,
        since=miss.since.astimezone(LONDON).date(),
        due_on=miss.due,
        is_upcoming=miss.is_upcoming,
    )


def build_task_row(task: OperatorTask) -> TaskRow:
    """Return a task's row."""
    return TaskRow(
        task_id=task.key,
        kind=task.what,
        code=task.code,
        owner=task.owner,
        text=task.text,
        people=task.people,
        records=task.number,
        since=task.since.astimezone(LONDON).date(),
        due_on=task.due,
        is_set_aside=task.set_aside is not None,
    )


def _to_columns(presence: Presence) -> tuple[str, str]:
    return presence.word.lower().replace(" ", "_"), presence.note.state if presence.note else ""
