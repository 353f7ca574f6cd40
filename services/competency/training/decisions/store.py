"""Queries that read stored decisions, to show or republish them."""

from collections.abc import Sequence
from typing import Any, Final

import msgspec
from sqlalchemy import Row, Subquery, func, select, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import DECISIONS, PEOPLE
from services.competency.training.translation.decision import Decision
from shared.common.json_types import Json

_KEY: Final = (DECISIONS.c.person_id, DECISIONS.c.source, DECISIONS.c.key)


async def load_decision_page(
    connection: AsyncConnection, vpd: str, after: Sequence[str], limit: int
) -> Sequence[Row[Any]]:
    """Return the decisions after a person ID, source and key, or the first ones if ``after`` is empty."""
    query = select(DECISIONS).where(DECISIONS.c.vpd == vpd)
    if after:
        query = query.where(tuple_(*_KEY) > tuple_(*after))
    return (await connection.execute(query.order_by(*_KEY).limit(limit))).all()


async def lock_history_page(
    connection: AsyncConnection, vpd: str, after: str, limit: int
) -> Sequence[Row[str, int, object]]:
    """Return the next people who have a history, with its revision and coverage, which cannot change meanwhile."""
    condition = (PEOPLE.c.vpd == vpd) & (PEOPLE.c.person_id > after) & (PEOPLE.c.history_revision > 0)
    query = select(PEOPLE.c.person_id, PEOPLE.c.history_revision, PEOPLE.c.coverage).where(condition)
    query = query.order_by(PEOPLE.c.person_id)
    return (await connection.execute(query.limit(limit).with_for_update(read=True))).all()


async def load_mirrors(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> set[tuple[str, str, str]]:
    """Return the person, competence and date of ESR's own copies of these people's completions."""
    if not people:
        return set()
    condition = (DECISIONS.c.vpd == vpd) & DECISIONS.c.person_id.in_(set(people)) & (DECISIONS.c.verdict == "mirror")
    rows = await connection.execute(select(DECISIONS.c.person_id, DECISIONS.c.decision).where(condition))
    return {(row.person_id, *msgspec.convert(row.decision, Decision).mirror_key) for row in rows}


async def load_with_answers(connection: AsyncConnection, vpd: str, person_id: str) -> Sequence[Row[Json, str]]:
    """Return each ``decision`` on a person's training with ESR's ``answer``, newest first."""
    query = select(DECISIONS.c.decision, DECISIONS.c.answer).where(
        DECISIONS.c.vpd == vpd, DECISIONS.c.person_id == person_id, DECISIONS.c.verdict != "requirement"
    )
    query = query.order_by(DECISIONS.c.decision["achieved_on"].astext.desc(), DECISIONS.c.key)
    return (await connection.execute(query)).all()


async def count_warnings(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Return the number of warnings with each code, in order of code."""
    code = func.split_part(_select_warnings(vpd).c.said, " ", 1)
    rows = await connection.execute(select(code.label("code"), func.count().label("number")).group_by(code))
    return {row.code: row.number for row in sorted(rows)}


async def load_warnings(connection: AsyncConnection, vpd: str, limit: int) -> Sequence[Row[Any]]:
    """Return the first warnings: what each ``said``, with its ``person_id`` and ``decision``."""
    warnings = _select_warnings(vpd)
    query = select(warnings).order_by(warnings.c.said, warnings.c.person_id)
    return (await connection.execute(query.limit(limit))).all()


def _select_warnings(vpd: str) -> Subquery:
    said = func.jsonb_array_elements_text(DECISIONS.c.decision["warnings"]).label("said")
    query = select(said, DECISIONS.c.person_id, DECISIONS.c.decision)
    return query.where(DECISIONS.c.vpd == vpd, DECISIONS.c.verdict != "removed").subquery()
