"""Asks whether a mapping ended or was wrong, when a change leaves behind training that was copied under it.

A question is stored as a version that holds only the replaced mapping and is never active, so the history can show what
each answer was about. Whoever changes a question holds the exclusive lock on the trust's mappings.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import date, datetime
from typing import TYPE_CHECKING, Final

from services.competency.training.mappings.replaced import ReplacedMapping, list_replaced
from services.competency.training.mappings.store import UNANSWERED, Question, load_copied, load_questions
from services.competency.training.recalls.selection import Criteria
from services.competency.training.translation.catalogue import Catalogue
from services.competency.versioning.commands import SYSTEM_ACTOR
from services.competency.versioning.store import MAPPINGS
from shared.config.mappings import MappingSet, mappings_to_json
from shared.db.engine import Connection

if TYPE_CHECKING:
    from shared.contracts.training.versions import MappingQuestion

_LAPSED: Final = "lapsed"


async def update_questions(
    connection: Connection, vpd: str, before: MappingSet, active: Catalogue, at: datetime
) -> None:
    """Ask about the training that a change has left behind, and drop the questions whose mapping is back."""
    replaced = list_replaced(Catalogue(active.definitions, before), active)
    questions = await load_questions(connection, vpd)
    copied = await load_copied(connection, vpd, [*replaced, *(question.mapping for question in questions)])
    to_ask = {mapping.key: mapping for mapping in replaced if mapping.list_left_behind(copied, active)}
    for question in questions:
        key = question.mapping.key
        if key in to_ask:  # it gets a new number, so that an answer covers no more than was shown
            to_ask[key] = ReplacedMapping(question.mapping.rows + to_ask[key].rows)
        if key in to_ask or not question.mapping.list_left_behind(copied, active):
            await MAPPINGS.update_version(connection, vpd, question.number, state=_LAPSED)
    for mapping in to_ask.values():
        content = mappings_to_json(MappingSet(mappings=mapping.rows))
        await MAPPINGS.add_version(
            connection, vpd, state=UNANSWERED, base=0, content=content, who=SYSTEM_ACTOR, why="", at=at
        )


async def describe_questions(
    connection: Connection, vpd: str, questions: Sequence[Question], active: Catalogue
) -> list[MappingQuestion]:
    """Return the questions with the numbers of records that they concern."""
    from shared.contracts.training.versions import MappingQuestion  # noqa: PLC0415

    copied = await load_copied(connection, vpd, [question.mapping for question in questions])
    described = []
    for question in questions:
        row = question.mapping.rows[0]
        definition = active.definition_for(row)
        left = question.mapping.list_left_behind(copied, active)
        described.append(
            MappingQuestion(
                number=question.number,
                competence_id=row.competence_id,
                competence=definition.competence_name if definition else row.competence_id,
                certification=row.certification,
                to_esr=sum(training.records for training in left if training.source == "lms"),
                to_lms=sum(training.records for training in left if training.source == "esr"),
                at=question.at.replace(microsecond=0),
            )
        )
    return described


async def open_recall(
    connection: Connection, vpd: str, mapping: ReplacedMapping, active: Catalogue, who: str, why: str, at: datetime
) -> int | None:
    """Open a recall of a wrong mapping, sparing the directions and days that still count. None if nothing is left."""
    from services.competency.training.recalls.opening import save_recall, select_entries  # noqa: PLC0415
    from shared.contracts.training.recalls import Selection  # noqa: PLC0415

    competence_id, certification = mapping.key
    entries = []
    for entry in await select_entries(connection, vpd, Criteria({competence_id}, certification)):
        days = [copy.day for copy in entry.record.copies] or [entry.record.day]
        if any(mapping.is_left_behind(entry.record.source, date.fromisoformat(day), active) for day in days):
            entries.append(entry)
    if not entries:
        return None
    selection = Selection(competence=competence_id, certification=certification)
    return await save_recall(connection, vpd, selection, entries, who=who, why=why, at=at)
