"""Moves the responsibility for accounts between the rows of two trusts.

The old trust's row loses ``seen`` and gets ``matched = 'handed-over'``. No sync pass writes for such a row, whatever
happens to the person later. Its column ``handover`` holds what it needs to get the account back. The new trust's row
gets ``inherited``, so that it never has to read the old trust's rows again.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import date
from typing import TYPE_CHECKING, Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.accounts import MatchState
from services.outbound.model.copies import InheritedCopy
from services.outbound.model.matches import StoredMatch
from services.outbound.model.mergers import FormerOwner, PendingHandover, Transfer
from shared.config import TrustConfig
from shared.db.bulk import build_unnest, execute_bulk, to_columns
from shared.events import Person
from shared.lms.writer_port import JobAssignment

if TYPE_CHECKING:
    from shared.db.unit_of_work import UnitOfWorkFactory


async def load_former_owners(
    connection: AsyncConnection, vpd: str, old_trusts: Sequence[str], *, includes_all: bool = False
) -> dict[str, FormerOwner]:
    """Return by key the people whose accounts trust ``vpd`` may take. ``includes_all`` adds everyone else."""
    if not old_trusts:
        return {}
    rows = await connection.execute(_FORMER_OWNERS, {"vpd": vpd, "old_trusts": list(old_trusts), "all": includes_all})
    owners = (
        FormerOwner(row.vpd, msgspec.convert(row.person, Person), row.has_account, row.lms_id, row.handed_to)
        for row in rows
    )
    return {owner.key: owner for owner in owners}


async def list_transfers(connection: AsyncConnection, vpd: str, people: Collection[str] | None) -> list[Transfer]:
    """Return the accounts that were handed to these people. With None, those that the trust has not written to."""
    params = {"vpd": vpd, "people": None if people is None else sorted(people)}
    return [Transfer(*row) for row in await connection.execute(_TRANSFERS, params)]


async def list_old_jobs(connection: AsyncConnection, vpd: str, transfers: Sequence[Transfer]) -> set[str]:
    """Return the idnumbers of the job assignments that the old trusts wrote to these accounts."""
    return set(await connection.scalars(_OLD_JOBS, _to_params(vpd, transfers)))


async def hand_over(connection: AsyncConnection, vpd: str, transfers: Sequence[Transfer]) -> list[Transfer]:
    """Record handovers, and return those that were possible: the old trust must still maintain the account."""
    params = _to_params(vpd, transfers)
    await connection.execute(_LOCK, params)
    people = set(await connection.scalars(_HAND_OVER, params))
    done = [transfer for transfer in transfers if transfer.person_id in people]
    for statement in (_INHERIT, _CLOSE_QUESTIONS, _LEAVE_STAGES):
        await connection.execute(statement, _to_params(vpd, done))
    return done


async def give_back(connection: AsyncConnection, vpd: str, transfers: Sequence[Transfer]) -> None:
    """Let the old trusts maintain these accounts again, starting from what they last wrote."""
    for statement in (_LOCK, _GIVE_BACK, _DISINHERIT):
        await connection.execute(statement, _to_params(vpd, transfers))


def _to_params(vpd: str, transfers: Sequence[Transfer]) -> dict[str, object]:
    return {"vpd": vpd, **to_columns(Transfer._fields, transfers)}


async def load_pending_handovers(
    connection: AsyncConnection, matches: Mapping[str, StoredMatch], old_trusts: Sequence[str]
) -> dict[str, PendingHandover]:
    """Return the handovers among these links, by the new person ID."""
    people = {}
    for person_id, match in matches.items():
        account = match.candidate(match.lms_id)
        if account is None:
            continue
        old_vpd, _, old_person_id = account.idnumber.partition("-")
        if old_vpd in old_trusts:
            people[old_vpd, old_person_id] = person_id
    rows = await execute_bulk(connection, _OLD_ROWS, ("vpd", "person_id"), list(people))
    return {
        people[row.vpd, row.person_id]: PendingHandover(
            row.key,
            row.closed_on,
            list(msgspec.convert(row.jobs, dict[str, JobAssignment]).values()),
            msgspec.convert(row.training, list[InheritedCopy]),
        )
        for row in rows
    }


async def load_inherited(
    connection: AsyncConnection, vpd: str, people: Collection[str]
) -> defaultdict[str, list[InheritedCopy]]:
    """Return the copies that came with these people's accounts."""
    rows = await connection.execute(_INHERITED, {"vpd": vpd, "people": sorted(people)})
    return defaultdict(list, {row.person_id: msgspec.convert(row.training, list[InheritedCopy]) for row in rows})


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


async def load_progress(connection: AsyncConnection, vpd: str, limit: int) -> tuple[dict[str, int], dict[str, date]]:
    """Count the accounts taken over, handed over and kept open, and list the first of the last with their dates."""
    counts = (await connection.execute(_COUNTS, {"vpd": vpd})).one()._asdict()
    waiting = await connection.execute(_WAITING, {"vpd": vpd, "limit": limit})
    return counts, {row.person_id: row.kept_open_since for row in waiting}


_IS_MAINTAINED: Final = """o.seen IS NOT NULL AND COALESCE(o.person->>'same_as', '') = '' AND NOT EXISTS (
    SELECT FROM outbound.matches m WHERE (m.vpd, m.person_id, m.state) = (o.vpd, o.person_id, 'returning'))"""

_FORMER_OWNERS: Final = text(f"""
SELECT o.vpd, o.person, COALESCE(o.handover->>'to', '') AS handed_to,
    o.handover IS NOT NULL OR {_IS_MAINTAINED} AS has_account,
    COALESCE(o.handover->>'lms_id', CASE WHEN {_IS_MAINTAINED} THEN COALESCE(NULLIF(o.seen->>'lms_id', ''), (
        SELECT s.account->>'lms_id' FROM outbound.observed_accounts s WHERE (s.vpd, s.person_id) = (o.vpd, o.person_id)
    )) END, '') AS lms_id
FROM outbound.accounts o WHERE o.vpd = ANY(CAST(:old_trusts AS text[]))
    AND (CAST(:all AS boolean) OR {_IS_MAINTAINED} OR starts_with(o.handover->>'to', CAST(:vpd AS text) || '-'))
""")

_TRANSFERS: Final = text("""
SELECT o.vpd, o.person_id, a.person_id, o.handover->>'lms_id' FROM outbound.accounts a JOIN outbound.accounts o
    ON (o.vpd, o.person_id) = (a.inherited->>'vpd', a.inherited->>'person_id')
WHERE a.vpd = :vpd AND a.inherited IS NOT NULL AND o.handover->>'to' = a.vpd || '-' || a.person_id
    AND CASE WHEN CAST(:people AS text[]) IS NULL THEN a.seen IS NULL ELSE a.person_id = ANY(:people) END
ORDER BY a.person_id
""")

_ROWS: Final = build_unnest(*Transfer._fields)

_IS_OLD_ROW: Final = "(o.vpd, o.person_id) = (t.old_vpd, t.old_person_id)"

_OLD_JOBS: Final = text(
    f"SELECT jsonb_object_keys(o.handover->'jobs') FROM {_ROWS} JOIN outbound.accounts o ON {_IS_OLD_ROW}"
)

_LOCK: Final = text(f"""
SELECT FROM outbound.accounts WHERE (vpd, person_id) IN (
    SELECT t.old_vpd, t.old_person_id FROM {_ROWS} UNION ALL SELECT CAST(:vpd AS text), unnest(:person_id))
ORDER BY vpd, person_id FOR UPDATE
""")
"""Takes both trusts' rows in key order, as the event handlers do."""

_HAND_OVER: Final = text(f"""
UPDATE outbound.accounts o SET handover = jsonb_build_object('to', CAST(:vpd AS text) || '-' || t.person_id,
        'lms_id', t.lms_id, 'seen', o.seen, 'jobs', o.jobs, 'matched', o.matched),
    matched = '{MatchState.HANDED_OVER}', seen = NULL, jobs = '{{}}', refers_to = '{{}}', dirty = false,
    look_on = NULL, not_before = NULL, kept_open_since = NULL, refused = '', jobs_refused = '', login_messages = '',
    uncleared = '{{}}', awaited = NULL, awaited_until = NULL
FROM {_ROWS} WHERE {_IS_OLD_ROW} AND {_IS_MAINTAINED} RETURNING t.person_id
""")

_OLD_TRAINING: Final = """COALESCE((
    SELECT jsonb_agg(c || jsonb_build_object('competence_id', COALESCE(d.content->>'competence_id', ''),
        'competence_name', COALESCE(d.content->>'competence_name', '')))
    FROM outbound.deliveries d, jsonb_array_elements(d.written) c
    WHERE (d.vpd, d.person_id) = (o.vpd, o.person_id) AND NOT d.retired @> jsonb_build_array(c)), '[]')"""
"""SQL: the valid copies that the old trust wrote to the account of its row ``o``."""

_INHERIT: Final = text(f"""
UPDATE outbound.accounts a SET
    closed_on = CASE WHEN CAST(o.handover->'seen'->>'suspended' AS boolean) THEN o.closed_on END,
    inherited = jsonb_build_object('vpd', o.vpd, 'person_id', o.person_id, 'training', {_OLD_TRAINING})
FROM {_ROWS} JOIN outbound.accounts o ON {_IS_OLD_ROW} WHERE (a.vpd, a.person_id) = (:vpd, t.person_id)
""")
"""``closed_on`` lets the new trust reopen an account that the old one suspended, but not one suspended by hand."""

_CLOSE_QUESTIONS: Final = text(
    "UPDATE outbound.matches o SET state = CASE WHEN o.lms_id <> '' THEN 'linked' ELSE 'new' END, "
    "reason = 'no-candidate', candidates = '[]', evidence = '{}' "
    f"FROM {_ROWS} WHERE {_IS_OLD_ROW} AND o.state = 'asked'"
)

_LEAVE_STAGES: Final = text(
    f"DELETE FROM outbound.earlier_values o USING {_ROWS} WHERE {_IS_OLD_ROW} AND o.cause <> 'link'"
)
"""A rollback of the old trust's own go-live must leave the account alone."""

_GIVE_BACK: Final = text(f"""
UPDATE outbound.accounts o SET seen = o.handover->'seen', jobs = o.handover->'jobs', matched = o.handover->>'matched',
    handover = NULL, dirty = true, jobs_dirty = true
FROM {_ROWS} WHERE {_IS_OLD_ROW} AND o.handover->>'to' = CAST(:vpd AS text) || '-' || t.person_id
""")

_DISINHERIT: Final = text(
    "UPDATE outbound.accounts SET inherited = NULL, closed_on = NULL "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:person_id AS text[]))"
)

IS_HANDED_OVER: Final = f"""EXISTS (SELECT FROM outbound.accounts a
    WHERE (a.vpd, a.person_id) = (d.vpd, d.person_id) AND a.matched = '{MatchState.HANDED_OVER}')"""
"""SQL condition: another trust has the account of row ``d``."""

_OLD_ROWS: Final = text(f"""
SELECT o.vpd, o.person_id, o.seen->>'idnumber' AS key, o.closed_on, o.jobs, {_OLD_TRAINING} AS training
FROM {build_unnest("vpd", "person_id")} JOIN outbound.accounts o USING (vpd, person_id) WHERE o.seen IS NOT NULL
""")

_INHERITED: Final = text(
    "SELECT person_id, inherited->'training' AS training FROM outbound.accounts "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND inherited IS NOT NULL"
)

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

_IS_KEPT_OPEN: Final = (
    "kept_open_since IS NOT NULL AND closes_on IS NOT NULL AND NOT CAST(seen->>'suspended' AS boolean)"
)

_COUNTS: Final = text(
    "SELECT count(inherited) AS taken_over, count(handover) AS handed_over, "
    f"count(*) FILTER (WHERE {_IS_KEPT_OPEN}) AS kept_open FROM outbound.accounts WHERE vpd = :vpd"
)

_WAITING: Final = text(
    f"SELECT person_id, kept_open_since FROM outbound.accounts WHERE vpd = :vpd AND {_IS_KEPT_OPEN} "
    "ORDER BY kept_open_since, person_id LIMIT :limit"
)
