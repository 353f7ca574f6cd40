"""Records that accounts and jobs have been reverted, so that the sync passes start from what the LMS holds again."""

from collections.abc import Collection, Mapping
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.reverting.earlier_store import Cause
from shared.lms.writer_port import Account, JobAssignment

JobsByPerson = Mapping[str, Mapping[str, JobAssignment]]


async def list_stages_to_roll_back(connection: AsyncConnection, vpd: str) -> list[Cause]:
    """Return the stages that are being rolled back in the LMS, training first."""
    return list(await connection.scalars(_ROLLING_BACK, {"vpd": vpd}))


async def finish_rollback(connection: AsyncConnection, vpd: str, stage: Cause) -> None:
    """Remove a stage's approval."""
    await connection.execute(_FINISH_ROLLBACK, {"vpd": vpd, "stage": stage})


async def load_jobs(connection: AsyncConnection, vpd: str, people: Collection[str]) -> JobsByPerson:
    """Return these people's jobs as last written."""
    rows = await connection.execute(_JOBS, {"vpd": vpd, "people": sorted(people)})
    return {row.person_id: msgspec.convert(row.jobs, dict[str, JobAssignment]) for row in rows}


async def save_jobs(connection: AsyncConnection, vpd: str, jobs: JobsByPerson) -> None:
    """Replace these people's written jobs."""
    await connection.execute(_SAVE_JOBS, {"vpd": vpd} | _to_columns(jobs))


async def save_accounts(connection: AsyncConnection, vpd: str, accounts: Mapping[str, Account | None]) -> None:
    """Replace these people's written accounts. With None, the bridge has to take the account over again."""
    await connection.execute(_SAVE_ACCOUNTS, {"vpd": vpd} | _to_columns(accounts))


async def forget_account_history(connection: AsyncConnection, vpd: str, people: Collection[str]) -> None:
    """Clear what the bridge knew about these people's former accounts."""
    await connection.execute(_FORGET, {"vpd": vpd, "people": sorted(people)})


async def save_refusals(connection: AsyncConnection, vpd: str, codes: Mapping[str, str]) -> None:
    """Show why these accounts could not be reverted."""
    people = sorted(codes)
    await connection.execute(_SAVE_REFUSALS, {"vpd": vpd, "people": people, "values": [codes[key] for key in people]})


def _to_columns(values: Mapping[str, object]) -> dict[str, object]:
    people = sorted(values)
    return {"people": people, "values": [msgspec.json.encode(values[key]).decode() for key in people]}


_ROLLING_BACK: Final = text(
    "SELECT stage FROM outbound.stages WHERE vpd = :vpd AND state = 'rolling-back' "
    "AND stage IN ('accounts', 'training') ORDER BY stage DESC"
)

_FINISH_ROLLBACK: Final = text(
    "DELETE FROM outbound.stages WHERE vpd = :vpd AND stage = :stage AND state = 'rolling-back'"
)

_JOBS: Final = text(
    "SELECT person_id, jobs FROM outbound.accounts WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"
)

_ROWS: Final = (
    "FROM unnest(CAST(:people AS text[]), CAST(:values AS text[])) AS t(person_id, value) "
    "WHERE (a.vpd, a.person_id) = (:vpd, t.person_id)"
)

_SAVE_JOBS: Final = text(
    f"UPDATE outbound.accounts a SET jobs = CAST(t.value AS jsonb), jobs_dirty = true, jobs_refused = '' {_ROWS}"
)

_SAVE_ACCOUNTS: Final = text(f"""
UPDATE outbound.accounts a SET seen = CAST(NULLIF(t.value, 'null') AS jsonb), dirty = true, refused = '',
    released = false, login_messages = '', training_read_for = NULL,
    closed_on = CASE WHEN CAST(CAST(t.value AS jsonb)->>'suspended' AS boolean) THEN a.closed_on END
{_ROWS}
""")
"""A rollback's own suspensions get no ``closed_on``, because the guard would count them against the day's limit."""

_FORGET: Final = text(
    "UPDATE outbound.accounts SET closed_on = NULL, released = false, lms_suspends = false, taken = '{}', "
    "login_messages = '', warnings = '', uncleared = '{}', training_read_for = NULL, awaited = NULL, "
    "awaited_until = NULL WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"
)

_SAVE_REFUSALS: Final = text(f"UPDATE outbound.accounts a SET refused = t.value {_ROWS}")
