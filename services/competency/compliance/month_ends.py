"""Queries for month-end figures. A row is written once and never changed."""

from datetime import date, datetime
from typing import Final, NamedTuple

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.compliance.reporting.figures import Figures
from shared.common.clock import LONDON
from shared.config.compliance import ComplianceSettings


class MonthEnd(NamedTuple):
    """A month's stored figures and settings. ``stored_on`` is after ``day`` if the bridge was not running then."""

    day: date
    stored_on: date
    content: str
    settings: str

    def decode(self) -> Figures:
        """Return the figures. A large trust's take megabytes, so a trend decodes one month at a time."""
        return _DECODER.decode(self.content)

    def decode_settings(self) -> ComplianceSettings:
        """Return the settings that the figures follow, without any that a later release has added."""
        return ComplianceSettings.model_validate_json(self.settings, extra="ignore")


async def load_month_ends(connection: AsyncConnection, vpd: str, first: date, last: date) -> list[MonthEnd]:
    """Return the month ends stored for the days from ``first`` to ``last``, oldest first."""
    rows = (await connection.execute(_SELECT, {"vpd": vpd, "first": first, "last": last})).all()
    return [MonthEnd(day, at.astimezone(LONDON).date(), *content) for day, at, *content in rows]


async def list_stored_days(connection: AsyncConnection, vpd: str) -> list[date]:
    """Return the last day of each stored month, oldest first."""
    return list(await connection.scalars(_DAYS, {"vpd": vpd}))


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
SELECT day, stored_at, CAST(figures AS text), CAST(settings AS text) FROM competency.month_ends
WHERE vpd = :vpd AND day BETWEEN :first AND :last ORDER BY day
""")

_DAYS: Final = text("SELECT day FROM competency.month_ends WHERE vpd = :vpd ORDER BY day")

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
