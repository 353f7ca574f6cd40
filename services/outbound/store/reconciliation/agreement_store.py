"""Counts what a reconciliation cannot see: it compares the LMS only with what was written to it."""

from datetime import date
from typing import Final, NamedTuple

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.schema import HAS_TASKS, IS_QUESTION
from services.outbound.store.states import IS_CASE


class Backlog(NamedTuple):
    """The counts of ``LmsChecked`` that have these names."""

    undelivered: int
    unconfirmed: int


async def count_backlog(connection: AsyncConnection, vpd: str, today: date) -> Backlog:
    """Count the changes that have not reached the LMS or ESR."""
    return Backlog(*(await connection.execute(_BACKLOG, {"vpd": vpd, "day": today})).one())


# The training of a leaver or of a merged record stays wanted, and is not meant to be written.
_BACKLOG: Final = text(f"""
SELECT (SELECT count(*) FROM outbound.accounts a WHERE a.vpd = :vpd AND (a.dirty OR a.refused <> ''
        OR a.person->>'state' = 'leaver' AND a.seen->>'suspended' = 'false' AND a.person_id IN (
            SELECT person_id FROM outbound.held_changes WHERE vpd = :vpd AND kind = 'suspensions')))
    + (SELECT count(*) FROM outbound.matches WHERE vpd = :vpd AND {IS_QUESTION})
    + (SELECT count(*) FROM outbound.deliveries d JOIN outbound.accounts a USING (vpd, person_id)
        WHERE d.vpd = :vpd AND d.state IN ('wanted', 'withdrawing', 'held', 'refused')
        AND a.person->>'state' IN ('employee', 'non_staff') AND COALESCE(a.person->>'same_as', '') = '')
    + count(*) FILTER (WHERE is_stopped),
    count(*) FILTER (WHERE NOT is_stopped AND state IN ('waiting', 'written', 'sent'))
FROM (SELECT state, ({IS_CASE} OR {HAS_TASKS} OR state = 'overdue' OR waits_for = 'approval') AS is_stopped
    FROM outbound.completions c WHERE vpd = :vpd) completions
""")
