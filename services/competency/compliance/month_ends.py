"""Month-end compliance figures, and the scheduled step that stores them. A row is written once and never changed."""

import calendar
from collections.abc import Mapping
from datetime import date, datetime
from typing import Final, NamedTuple

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.compliance.loading import count_figures
from services.competency.compliance.reporting.figures import Figures
from services.competency.compliance.reporting.scope import ComplianceScope
from services.competency.versioning.requirements import load_settings
from shared.common.clock import LONDON
from shared.config import BridgeConfig
from shared.config.compliance import ComplianceSettings
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask, StepRun

STEP: Final = Step("month-end", "23:00", only_month_ends=True, late_minutes=60)
"""Before midnight, because people whose last day is the month's last day become leavers then."""

MAX_DAYS_LATE: Final = 7
"""After this, today's staff differ too much from the month end's to be stored as its figures."""


def create_month_end_task(work: UnitOfWorkFactory, config: BridgeConfig) -> ScheduledTask:
    """Return the task. It waits while a trust's data is being loaded."""

    def is_too_late(day: date) -> bool:
        return (work.clock.today() - day).days > MAX_DAYS_LATE

    async def is_ready(run: StepRun) -> bool:
        async with work.reading() as connection:
            return is_too_late(run.day) or not await is_loading(connection, run.vpd)

    async def store_figures(run: StepRun) -> Mapping[str, int]:
        if is_too_late(run.day) or run.day.day != calendar.monthrange(run.day.year, run.day.month)[1]:
            return {"stored": 0}
        async with work.engine.connect() as connection:
            # One snapshot, so that a file which starts to load after the check is not partly counted.
            await connection.execution_options(isolation_level="REPEATABLE READ")
            if await is_loading(connection, run.vpd):
                raise DecisionError("the trust's data is still being loaded. The month end is stored when it has been")
            settings = await load_settings(connection, run.vpd, config, run.day)
            figures = await count_figures(connection, run.vpd, settings, ComplianceScope(run.day))
        if not figures.groups:
            return {"stored": 0}
        async with work.engine.begin() as connection:
            now = work.clock.now()
            is_new = await add_month_end(connection, run.vpd, run.day, now, figures, settings)
        return {"stored": int(is_new)}

    return ScheduledTask(lambda _: STEP, store_figures, is_ready)


class MonthEnd(NamedTuple):
    """A month's stored figures. ``stored_on`` is after ``day`` if the bridge could not store them on the day."""

    day: date
    stored_on: date
    content: str

    def decode(self) -> Figures:
        """Return the figures. A large trust's take megabytes, so a trend decodes one month at a time."""
        return _DECODER.decode(self.content)


async def load_month_ends(connection: AsyncConnection, vpd: str, first: date, last: date) -> list[MonthEnd]:
    """Return the month ends stored for the days from ``first`` to ``last``, oldest first."""
    rows = (await connection.execute(_SELECT, {"vpd": vpd, "first": first, "last": last})).all()
    return [MonthEnd(day, at.astimezone(LONDON).date(), figures) for day, at, figures in rows]


async def add_month_end(
    connection: AsyncConnection, vpd: str, day: date, at: datetime, figures: Figures, settings: ComplianceSettings
) -> bool:
    """Store a month end with the rules in force. Return False if it had been stored already."""
    content = {"figures": msgspec.json.encode(figures).decode(), "settings": settings.model_dump_json()}
    return await connection.scalar(_INSERT, {"vpd": vpd, "day": day, "at": at} | content) is not None


async def is_loading(connection: AsyncConnection, vpd: str) -> bool:
    """Whether a file is partly applied to the trust, or people are waiting to be derived again."""
    return bool(await connection.scalar(_IS_LOADING, {"vpd": vpd}))


_DECODER: Final = msgspec.json.Decoder(Figures)

_SELECT: Final = text("""
SELECT day, stored_at, CAST(figures AS text) FROM competency.month_ends
WHERE vpd = :vpd AND day BETWEEN :first AND :last ORDER BY day
""")

_INSERT: Final = text("""
INSERT INTO competency.month_ends (vpd, day, stored_at, figures, settings)
VALUES (:vpd, :day, :at, CAST(CAST(:figures AS text) AS json), CAST(CAST(:settings AS text) AS json))
ON CONFLICT DO NOTHING RETURNING day
""")

_IS_LOADING: Final = text("""
WITH complete AS (
    SELECT coalesce(max(upto) FILTER (WHERE stream <> 'lms'), 0) AS esr,
        coalesce(max(upto) FILTER (WHERE stream = 'lms'), 0) AS lms
    FROM competency.gates WHERE vpd = :vpd
)
SELECT EXISTS (SELECT FROM competency.again WHERE vpd = :vpd)
    OR EXISTS (SELECT FROM competency.shared_updates WHERE vpd = :vpd)
    OR EXISTS (
        SELECT FROM (
            SELECT vpd, stream, file_no FROM competency.waiting UNION SELECT vpd, stream, file_no FROM competency.heard
        ) AS f LEFT JOIN competency.gates g USING (vpd, stream) WHERE f.vpd = :vpd AND f.file_no > coalesce(g.upto, 0))
    OR EXISTS (SELECT FROM competency.people WHERE vpd = :vpd AND file_no > complete.esr)
    OR EXISTS (
        SELECT FROM competency.facts WHERE vpd = :vpd AND file_no > CASE
            WHEN entity IN ('completion', 'certification') THEN complete.lms ELSE complete.esr END)
FROM complete
""")
"""A gate holds the newest file whose records and events have all arrived, so data from a later file is incomplete."""
