"""Keeps the rows behind a month's figures, and describes each closed month as a set of tables."""

import asyncio
from collections.abc import Iterable, Sequence
from datetime import date

from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.statistics.expiries import ExpiryTable
from services.competency.reporting.statistics.verification import describe_verification
from services.competency.reporting.warehouse import store
from services.competency.reporting.warehouse.requirement_rows import iter_requirement_rows
from shared.contracts.reporting.month_ends import Verification
from shared.contracts.warehouse.tables import TableSet
from shared.events import Person
from shared.warehouse.packing import make_stamp, pack
from shared.warehouse.people import build_person_rows
from shared.warehouse.tables import MONTH_TABLES, TableName


async def pack_month(
    working: Iterable[Person], staff: Sequence[Individual], requirements: Requirements, expiries: ExpiryTable, day: date
) -> store.MonthRows:
    """Return the rows of a month's count."""

    def pack_all() -> store.MonthRows:
        tables: dict[TableName, dict[str, bytes]] = {name: {} for name in MONTH_TABLES}
        for person in working:
            rows = build_person_rows(person)
            tables["people"][person.person_id] = pack(rows["people"])
            if rows["posts"]:
                tables["posts"][person.person_id] = pack(rows["posts"])
        for person_id, needs in iter_requirement_rows(staff, requirements, expiries, day):
            tables["requirements"][person_id] = pack(needs)
        return tables

    return await asyncio.to_thread(pack_all)


def describe_month(month: store.ClosedMonth) -> TableSet:
    """Return a closed month's set, with the tables that are counted with it."""
    verification = Verification.model_validate(month.verification) if month.verification else None
    is_agreed = bool(verification and verification.last_check and verification.last_check.is_agreed)
    notes = [] if is_agreed else [describe_verification(verification)]
    notes += month.lacks or ()
    return TableSet(
        id=f"{month.day:%Y-%m}",
        kind="month",
        day=month.day,
        made_at=month.stored_at,
        version=make_stamp((month.stored_at, month.rows_stamp)),
        verified=not notes,
        notes=notes,
        tables=list(MONTH_TABLES) if month.rows_stamp else ["requirements"],
    )
