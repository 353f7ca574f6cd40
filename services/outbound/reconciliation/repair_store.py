"""Repairs that correct the last written state, so that the ordinary sync passes write the difference."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from sqlalchemy import TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.learning.copies import Delivery, make_copy
from services.outbound.learning.pending import requeue_for_accounts
from services.outbound.learning.store import change_deliveries
from services.outbound.reconciliation.changes import Change, DifferenceCode
from services.outbound.reconciliation.delivery_sql import IS_LIVE


async def requeue_accounts(connection: AsyncConnection, vpd: str, code: DifferenceCode, people: Sequence[str]) -> None:
    """Record what was observed about these accounts, and queue them."""
    params = {"vpd": vpd, "people": sorted(people)}
    await connection.execute(_LOCK_ACCOUNTS, params)
    for statement in _ACCOUNT_STATEMENTS[code]:
        await connection.execute(statement, params)
    if code is DifferenceCode.IDNUMBER_CHANGED:
        await requeue_for_accounts(connection, vpd, people)


async def requeue_copies(connection: AsyncConnection, vpd: str, changes: Sequence[Change]) -> None:
    """Queue these deliveries to be written again."""
    await change_deliveries(
        connection, {(vpd, item.source_person_id, item.source_key): partial(_requeue_copy, item) for item in changes}
    )


def _requeue_copy(change: Change, delivery: Delivery) -> Delivery:
    written = delivery.written - {make_copy(change.kind, change.reference, change.completed_on)}
    if delivery.state != "delivered" or delivery.ended:  # an event has changed it since the comparison
        return replace(delivery, written=written)
    return replace(delivery, written=written, state="wanted", code="")


async def resend_jobs(connection: AsyncConnection, vpd: str, people: Sequence[str] | None = None) -> None:
    """Send these people's job assignments again, or those of all active accounts with the hierarchies."""
    await connection.execute(_RESEND_JOBS, {"vpd": vpd, "people": people})
    if people is None:
        await connection.execute(_RESEND_HIERARCHY, {"vpd": vpd})


async def find_people_with_accounts(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> set[str]:
    """Return those of these people whose account has been written."""
    return set(await connection.scalars(_WITH_ACCOUNTS, {"vpd": vpd, "people": people}))


async def get_revision(connection: AsyncConnection, vpd: str, person_id: str) -> int:
    """Return the revision of a person's latest event."""
    query = text("SELECT revision FROM outbound.accounts WHERE vpd = :vpd AND person_id = :person_id")
    return int(await connection.scalar(query, {"vpd": vpd, "person_id": person_id}) or 0)


_THESE_PEOPLE: Final = "vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"


def _update(table: str, changes: str, condition: str = "true") -> TextClause:
    return text(f"UPDATE outbound.{table} SET {changes} WHERE {_THESE_PEOPLE} AND {condition}")


_LOCK_ACCOUNTS: Final = text(f"SELECT FROM outbound.accounts WHERE {_THESE_PEOPLE} ORDER BY person_id FOR UPDATE")

_WITH_ACCOUNTS: Final = text(f"SELECT person_id FROM outbound.accounts WHERE {_THESE_PEOPLE} AND seen IS NOT NULL")

_FORGET_ACCOUNT: Final = (
    # The person is matched again, because the site may now hold an account from before the link.
    _update(
        "accounts",
        "seen = NULL, dirty = true, refused = '', closed_on = NULL, warnings = '', jobs = '{}', jobs_dirty = true, "
        "jobs_refused = '', matched = CASE WHEN matched = 'own' THEN matched ELSE '' END",
    ),
    _update("matches", "state = 'new', reason = 'account-gone', lms_id = '', candidates = '[]'"),
    text(f"""
WITH locked AS MATERIALIZED (
    SELECT d.vpd, d.person_id, d.key FROM outbound.deliveries d
    WHERE d.vpd = :vpd AND (d.there OR d.state IN ('delivered', 'refused'))
        AND d.person_id = ANY(CAST(:people AS text[]))
    ORDER BY 2, 3 FOR UPDATE
)
UPDATE outbound.deliveries d SET there = false, written = '[]', code = '',
    state = CASE WHEN {IS_LIVE.format(row="d")} THEN 'wanted'
        WHEN d.state = 'delivered' THEN 'withdrawn' ELSE d.state END
FROM locked WHERE (d.vpd, d.person_id, d.key) = (locked.vpd, locked.person_id, locked.key)
"""),
)

_ACCOUNT_STATEMENTS: Final[dict[DifferenceCode, tuple[TextClause, ...]]] = {
    DifferenceCode.ACCOUNT_MISSING: _FORGET_ACCOUNT,
    DifferenceCode.ACCOUNT_UNNEEDED: _FORGET_ACCOUNT,
    DifferenceCode.IDNUMBER_CHANGED: (_update("accounts", "dirty = true, refused = ''"),),
    # It has passed the repair guard, so the suspension guard does not hold it again.
    DifferenceCode.ACCOUNT_OPEN: (
        _update("accounts", "seen = jsonb_set(seen, '{suspended}', 'false'), dirty = true, released = true"),
    ),
    DifferenceCode.REHIRE_SUSPENDED: (
        _update("accounts", "seen = jsonb_set(seen, '{suspended}', 'true'), dirty = true"),
    ),
    # A trailing space that no real name has makes the account differ, so all its fields are sent.
    DifferenceCode.ACCOUNT_CHANGED: (
        _update("accounts", "seen = jsonb_set(seen, '{last_name}', to_jsonb(seen->>'last_name' || ' ')), dirty = true"),
    ),
}

_RESEND_JOBS: Final = text("""
UPDATE outbound.accounts SET jobs_dirty = true,
    jobs = (SELECT jsonb_object_agg(key, value || '{"is_unverified": true}') FROM jsonb_each(jobs))
WHERE vpd = :vpd AND person_id = ANY(ARRAY(
    SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND jobs <> '{}'
        AND COALESCE(person_id = ANY(CAST(:people AS text[])), NOT CAST(seen->>'suspended' AS boolean))
    ORDER BY person_id FOR UPDATE))
""")

_RESEND_HIERARCHY: Final = text("""
UPDATE outbound.hierarchy SET dirty = true, seen = seen || '{"full_name": "", "parent": ""}'
WHERE vpd = :vpd AND seen IS NOT NULL
""")
"""Without a name an item differs, and without a parent it is sent again once its parent has been."""
