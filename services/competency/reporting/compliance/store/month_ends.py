"""Queries for the month-end figures in force. Only an entry in the month's ledger changes them."""

from datetime import date, datetime
from typing import Final, NamedTuple

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.statistics.figures import Figures
from shared.common.clock import LONDON
from shared.config.compliance import ComplianceSettings


class MonthEnd(NamedTuple):
    """A month's stored figures and settings."""

    day: date
    stored_at: datetime
    content: str
    settings: str

    @property
    def stored_on(self) -> date:
        """The day on which it was counted."""
        return self.stored_at.astimezone(LONDON).date()

    def decode(self) -> Figures:
        """Return the figures. A large trust's take megabytes, so a trend decodes one month at a time."""
        return _DECODER.decode(self.content)

    def decode_settings(self) -> ComplianceSettings:
        """Return the settings that the figures follow."""
        return ComplianceSettings.model_validate_json(self.settings)


async def load_month_ends(connection: AsyncConnection, vpd: str, first: date, last: date) -> list[MonthEnd]:
    """Return the month ends stored for the days from ``first`` to ``last``, oldest first."""
    rows = (await connection.execute(_SELECT, {"vpd": vpd, "first": first, "last": last})).all()
    return [MonthEnd(*row) for row in rows]


async def list_stored_days(connection: AsyncConnection, vpd: str) -> list[date]:
    """Return the last day of each stored month, oldest first."""
    return list(await connection.scalars(_DAYS, {"vpd": vpd}))


def encode_month_end(day: date, at: datetime, figures: Figures, settings: ComplianceSettings) -> MonthEnd:
    """Return a month's figures and the rules that they follow, as they are stored."""
    return MonthEnd(day, at, msgspec.json.encode(figures).decode(), settings.model_dump_json())


async def add_month_end(connection: AsyncConnection, vpd: str, month: MonthEnd) -> None:
    """Store a month end, unless it is stored."""
    await connection.execute(_INSERT, {"vpd": vpd} | month._asdict())


async def is_loading(connection: AsyncConnection, vpd: str) -> bool:
    """Whether a file is partly applied to the trust, or people are waiting to be derived again."""
    return bool(await connection.scalar(text(IS_LOADING), {"vpd": vpd}))


_DECODER: Final = msgspec.json.Decoder(Figures)

_SELECT: Final = text("""
SELECT day, stored_at, CAST(figures AS text), CAST(settings AS text) FROM competency.month_ends
WHERE vpd = :vpd AND day BETWEEN :first AND :last ORDER BY day
""")

_DAYS: Final = text("SELECT day FROM competency.month_ends WHERE vpd = :vpd ORDER BY day")

_INSERT: Final = text("""
INSERT INTO competency.month_ends (vpd, day, stored_at, figures, settings)
VALUES (:vpd, :day, :stored_at, CAST(CAST(:content AS text) AS json), CAST(CAST(:settings AS text) AS json))
ON CONFLICT DO NOTHING
""")

IS_LOADING: Final = """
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
"""
"""A gate holds the newest file whose records and events have all arrived, so data from a later file is incomplete."""
