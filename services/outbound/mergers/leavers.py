"""Keeps the accounts of an old trust's leavers open while the new trust may still claim them.

In a merger the old ESR ends everyone's employment, perhaps days before the new ESR's first file arrives, and nothing
tells those people from real leavers. So each account waits for a fixed time, and for as long as a link or a question
of the new trust names it. Waiting is not work, so the suspension guard does not count it. It is decided again daily.
"""

from collections.abc import Sequence
from typing import Final

from sqlalchemy import text

from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory


async def keep_accounts_open(work: UnitOfWorkFactory, trust: TrustConfig, new_trusts: Sequence[str]) -> int:
    """Put off the due suspensions until tomorrow, with the end dates of their jobs. Return their number."""
    if not new_trusts:
        return 0
    params = {"vpd": trust.vpd, "day": work.clock.today()}
    async with work.engine.begin() as connection:
        await connection.execute(_END_WAITS, params)
    async with work.engine.begin() as connection:
        values = params | {"new_trusts": list(new_trusts), "days": trust.accounts.merger_wait_days}
        return (await connection.execute(_KEEP_OPEN, values)).rowcount


_END_WAITS: Final = text("""
UPDATE outbound.accounts SET kept_open_since = NULL WHERE vpd = :vpd AND person_id = ANY(ARRAY(
    SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND kept_open_since IS NOT NULL
        AND (closes_on IS NULL OR closes_on > :day OR CAST(seen->>'suspended' AS boolean)) ORDER BY 1 FOR UPDATE))
""")

_KEEP_OPEN: Final = text("""
UPDATE outbound.accounts SET dirty = false, jobs_dirty = false, look_on = CAST(:day AS date) + 1,
    kept_open_since = COALESCE(kept_open_since, :day)
WHERE vpd = :vpd AND person_id = ANY(ARRAY(
    SELECT a.person_id FROM outbound.accounts a
    WHERE a.vpd = :vpd AND (a.dirty OR a.look_on <= :day) AND a.closes_on <= :day AND NOT a.lms_suspends
        AND NOT CAST(a.seen->>'suspended' AS boolean) AND COALESCE(a.person->>'same_as', '') = ''
        AND (COALESCE(a.kept_open_since, :day) + CAST(:days AS integer) > :day
            OR a.seen->>'idnumber' IN (
                SELECT c->>'idnumber' FROM outbound.matches m, jsonb_array_elements(m.candidates) c
                WHERE m.vpd = ANY(CAST(:new_trusts AS text[])) AND c->>'lms_id' <> ALL(m.excluded)
                    AND (m.state = 'asked' OR c->>'lms_id' = m.lms_id))
            OR NULLIF(a.seen->>'lms_id', '') IN (
                SELECT unnest(ARRAY[m.lms_id, m.next_lms_id]) FROM outbound.matches m
                WHERE m.vpd = ANY(CAST(:new_trusts AS text[])) AND m.state IN ('chosen', 'returning')))
    ORDER BY a.person_id FOR UPDATE))
""")
