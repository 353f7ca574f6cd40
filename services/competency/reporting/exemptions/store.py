"""Queries for exemptions."""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import Any

from sqlalchemy import Row, case, func, insert, select, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.requirements.staff import Individual
from services.competency.schema import EXEMPTIONS
from shared.common.clock import find_day_end
from shared.common.json_types import Json
from shared.db.conditions import one_of

ExemptionRow = Row[Any]


async def insert_exemption(connection: AsyncConnection, values: Json) -> ExemptionRow:
    """Store an exemption, and return it with its number."""
    row: ExemptionRow = (await connection.execute(insert(EXEMPTIONS).values(values).returning(EXEMPTIONS))).one()
    return row


async def shorten_exemption(
    connection: AsyncConnection, vpd: str, number: int, who: str, today: date
) -> ExemptionRow | None:
    """End an exemption yesterday, or cancel one that was added today. Return None if there is none to end."""
    columns = EXEMPTIONS.c
    yesterday = today - timedelta(days=1)
    is_new = (columns.at >= find_day_end(yesterday)) & (columns.ends_on >= columns.starts_on)
    last_day = case((is_new, func.least(columns.starts_on - timedelta(days=1), yesterday)), else_=yesterday)
    statement = (
        update(EXEMPTIONS)
        .where(columns.vpd == vpd, columns.number == number, is_new | (columns.ends_on >= today))
        .values(ends_on=last_day, ended_by=who)
    )
    row: ExemptionRow | None = (await connection.execute(statement.returning(EXEMPTIONS))).first()
    return row


async def load_exemption_rows(
    connection: AsyncConnection, vpd: str, person: Individual | None, since: date
) -> Sequence[ExemptionRow]:
    """Return the exemptions of a person, or of everyone, that last until ``since`` or longer."""
    columns = EXEMPTIONS.c
    query = select(EXEMPTIONS).where(columns.vpd == vpd, columns.ends_on >= since)
    if person:
        query = query.where(one_of(columns.person_id, person.person_ids))
    return (await connection.execute(query.order_by(columns.ends_on, columns.number))).all()
