"""Loads people with their accounts, and finds those who have work pending.

Nothing is pending until its source file is fully accounted for. An operation with an unknown outcome waits until the
outcome can be looked up.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Collection, Mapping, Sequence
from datetime import datetime
from enum import StrEnum
from typing import TYPE_CHECKING, Any, Final

import msgspec
from sqlalchemy import Row, TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.accounts import AccountRow
from services.outbound.model.drift import PersonRecords
from services.outbound.model.holds import HoldKind
from services.outbound.model.matches import MatchSubject, StoredMatch
from services.outbound.store.accounts import match_store
from services.outbound.store.accounts.account_store import HAS_SHARED_ADDRESS, IS_LIKELY_ADDRESS_OWNER
from services.outbound.store.conditions import (
    ACCOUNT_BARRIER,
    AWAITS_ADMISSION,
    FILE_BARRIER,
    HAS_ACCOUNT,
    IS_AWAITING_HISTORY,
    IS_DUE,
    IS_LIVE,
    UNWANTED_COPIES,
    build_held_updates,
    build_kept_edits,
    build_stage_condition,
    build_trust_condition,
    build_write_condition,
)
from services.outbound.store.schema import REFUSED_LEARNING, UNWANTED_IN_LMS
from shared.config import TrustConfig
from shared.db.conditions import any_of, has_rows
from shared.lms.writer_port import Account

if TYPE_CHECKING:
    from shared.db.unit_of_work import UnitOfWorkFactory

HAS_PENDING: Final = any_of(
    has_rows("outbound.accounts", "dirty"),
    has_rows("outbound.accounts", "look_on <= :today"),
    has_rows("outbound.matches", "state = 'returning'"),
    has_rows("outbound.held_changes", "(kind, state) = ('resets', 'approved')"),
    has_rows("outbound.stages", "state = 'rolling-back'"),
    has_rows("outbound.deliveries", "state IN ('wanted', 'withdrawing')"),
)
"""SQL condition: ``find_trusts_with_work`` may find a trust, apart from work on jobs."""
HAS_PENDING_JOBS: Final = any_of(
    has_rows("outbound.accounts", "jobs_dirty AND seen IS NOT NULL"), has_rows("outbound.hierarchy", "dirty")
)


async def find_trusts_with_work(
    connection: AsyncConnection, trusts: Collection[TrustConfig], now: datetime
) -> set[str]:
    """Return the trusts whose LMS may have pending work."""
    return set(await connection.scalars(_TRUSTS, build_work_params(trusts, now))) if trusts else set()


def build_work_params(trusts: Collection[TrustConfig], now: datetime) -> dict[str, object]:
    """Return the parameters of ``TRUSTS_WITH_WORK``."""
    columns = {name: [getattr(trust, name) for trust in trusts] for name in ("syncs_jobs", "is_planning")}
    return {"vpds": [trust.vpd for trust in trusts], "day": now.date(), "now": now, "ready_by": now, **columns}


class AccountSelection(StrEnum):
    """Which of a trust's accounts to load."""

    PENDING = "pending"
    """Those that may be out of date, and may be written."""
    UNMATCHED = "unmatched"
    """People without an account who have not been matched, once their file is accounted for."""
    UNTOUCHED_LINKS = "untouched-links"
    """Linked accounts that the bridge has not taken over yet."""
    WITH_MESSAGES = "with-messages"
    ALL = "all"


async def load_page(
    connection: AsyncConnection,
    trust: TrustConfig,
    now: datetime,
    selection: AccountSelection,
    after: str = "",
    limit: int | None = None,
) -> list[AccountRow]:
    """Return the next accounts of a selection in order of person ID, by default as many as the LMS takes at a time."""
    params = _build_params(trust, now) | {"after": after, "rows": limit or trust.lms.rows}
    return await _load(connection, _PAGES[selection], params)


async def iter_accounts(
    work: UnitOfWorkFactory, trust: TrustConfig, size: int = 1_000
) -> AsyncIterator[list[AccountRow]]:
    """Yield all of a trust's accounts, a page at a time."""
    after = ""
    while True:
        async with work.reading() as connection:
            rows = await load_page(connection, trust, work.clock.now(), AccountSelection.ALL, after, size)
        if rows:
            yield rows
        if len(rows) < size:
            return
        after = rows[-1].person_id


async def load_accounts(connection: AsyncConnection, vpd: str, people: Collection[str]) -> list[AccountRow]:
    """Return these people's accounts."""
    return await _load(connection, _BY_PERSON, {"vpd": vpd, "people": sorted(people), "day": None}) if people else []


async def load_holders(
    connection: AsyncConnection, trust: TrustConfig, now: datetime, values: Collection[tuple[str, str]]
) -> list[AccountRow]:
    """Return the accounts with one of these user names or addresses, and a change that is pending or was refused."""
    params = {name: [value for kind, value in values if kind == name] for name in ("username", "email")}
    return await _load(connection, _HOLDERS, params | _build_params(trust, now))


async def list_written(connection: AsyncConnection, vpd: str, *, only_active: bool = False) -> list[str]:
    """Return the people who have an account, in order of ID."""
    return list(await connection.scalars(_WRITTEN, {"vpd": vpd, "only_active": only_active}))


def _build_params(trust: TrustConfig, now: datetime) -> dict[str, object]:
    return {"vpd": trust.vpd, "ready_by": now, "day": now.date(), "is_planning": trust.is_planning}


async def _load(connection: AsyncConnection, query: TextClause, params: Mapping[str, object]) -> list[AccountRow]:
    return [_DECODER.decode(row) for row in await connection.scalars(query, params)]


def _build_query(condition: str, limit: str = "") -> TextClause:
    """Each row is one JSON text, which is decoded straight into its typed value."""
    return text(f"""
SELECT CAST(to_json(r) AS text) FROM (
    SELECT person_id, revision, person, seen, matched, directory_name, closed_on, suspended_by, refused, stream,
        file_no, taken, uncleared, holder, dirty AS is_pending, own_person IS NOT NULL AS has_been_grouped,
        CASE WHEN closes_on IS NOT NULL THEN GREATEST(closes_on, '0001-01-01') END AS closes_on,
        COALESCE(former_emails, '{{}}') AS former_emails, string_to_array(login_messages, ' ') AS login_messages,
        {HAS_SHARED_ADDRESS} AS has_shared_address, {_LINKED_EMAIL} AS linked_email,
        {IS_LIKELY_ADDRESS_OWNER} AS is_likely_address_owner,
        COALESCE((SELECT m.holder FROM outbound.accounts m
            WHERE (m.vpd, m.person_id) = (a.vpd, a.person->>'manager_person_id')), '') AS manager_account,
        {AWAITS_ADMISSION} IS TRUE AND EXISTS (SELECT FROM outbound.held_changes h
            WHERE (h.vpd, h.kind, h.key) = (a.vpd, 'suspensions', a.person_id) AND h.state IN ('held', 'rejected'))
            AS is_held,
        {build_held_updates(HoldKind.ACCOUNT_UPDATES)} AS held_updates, reviewed_until, has_failed_update,
        notice IS NOT NULL AS has_notice, {_MERGED_RECORDS} AS merged_records,
        {build_kept_edits("account")} AS drift,
        (SELECT p.idnumber_convention FROM outbound.policies p WHERE p.vpd = :vpd) AS convention
    FROM (SELECT * FROM outbound.accounts a WHERE a.vpd = :vpd AND {condition} ORDER BY a.person_id {limit}) a) r
""")


async def load_last_accepted(connection: AsyncConnection, vpd: str, idnumber: str) -> Account | None:
    """Return the last version of the account that the LMS accepted, or None."""
    accepted = await connection.scalar(_SEEN, {"vpd": vpd, "person_id": idnumber.removeprefix(f"{vpd}-")})
    return msgspec.convert(accepted, Account) if accepted else None


async def load_everyone(
    connection: AsyncConnection, vpd: str, loaded: Mapping[str, AccountRow] | None = None
) -> dict[str, AccountRow]:
    """Return all of a trust's people by ID, without their accounts. Rows in ``loaded`` are used instead of copies."""
    loaded = loaded or {}
    rows = await connection.execute(_EVERYONE, {"vpd": vpd, "loaded": list(loaded)})
    strings: dict[str, str] = {}
    return {row.person_id: loaded.get(row.person_id) or _to_account_row(row, strings) for row in rows}


async def lock_unwritten(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, AccountRow]:
    """Lock and return those of these people whose account has not been written to."""
    rows = await connection.execute(_LOCK_UNWRITTEN, {"vpd": vpd, "people": list(people)})
    strings: dict[str, str] = {}
    return {row.person_id: _to_account_row(row, strings) for row in rows}


def _to_account_row(row: Row[Any], strings: dict[str, str]) -> AccountRow:
    """Most of a person's values, such as the ward, are also their colleagues'. ``strings`` has one object for each."""
    for record in (row.person, *row.person.get("jobs", ())):
        for name, value in record.items():
            if isinstance(value, str):
                record[name] = strings.setdefault(value, value)
    return msgspec.convert(row._asdict() | {"seen": None}, AccountRow)


async def lock_people(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, MatchSubject]:
    """Lock these people's rows, as every decision about a match does, and return those that exist."""
    rows = await connection.execute(_LOCK_PEOPLE, {"vpd": vpd, "people": people})
    return {row.person_id: msgspec.convert(row._asdict(), MatchSubject) for row in rows}


async def lock_rule_links(connection: AsyncConnection, vpd: str) -> list[str]:
    """Lock and return the people whom a rule has linked."""
    return list(await connection.scalars(_LOCK_LINKED, {"vpd": vpd}))


async def load_unwritten_links(connection: AsyncConnection, vpd: str) -> dict[str, StoredMatch]:
    """Return the outlines of the links to accounts that the bridge has not written to, by person ID."""
    people = list(await connection.scalars(_UNWRITTEN_LINKS, {"vpd": vpd}))
    return await match_store.load_outlines(connection, vpd, people)


async def find_owning_trust(
    connection: AsyncConnection, vpds: Collection[str], lms_ids: Collection[str]
) -> Row[str, str] | None:
    """Return the ``vpd`` and ``lms_id`` of one of these accounts that one of these trusts has, if any."""
    return (await connection.execute(_OWNER, {"vpds": sorted(vpds), "lms_ids": sorted(lms_ids)})).first()


async def find_by_lms_ids(connection: AsyncConnection, vpd: str, lms_ids: Collection[str]) -> dict[str, str]:
    """Return, by LMS ID, the people for whom the bridge has written to these accounts."""
    rows = await connection.execute(_BY_LMS_IDS, {"vpd": vpd, "lms_ids": sorted(set(lms_ids) - {""})})
    return {row.lms_id: row.person_id for row in rows}


async def find_holders(connection: AsyncConnection, vpd: str, people: Collection[str]) -> dict[str, str]:
    """Return the record that holds the account, for those of these people who have several in the trust."""
    rows = await connection.execute(_GROUP_HOLDERS, {"vpd": vpd, "people": sorted(people)})
    return {row.person_id: row.holder.partition("-")[2] for row in rows}


async def load_records(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, PersonRecords]:
    """Return these people's records."""
    rows = await connection.execute(_RECORDS, {"vpd": vpd, "people": people})
    return {person_id: _RECORDS_DECODER.decode(records) for person_id, records in rows}


async def find_newest_survivor(connection: AsyncConnection, vpd: str) -> int:
    """Return the highest LMS ID that an account still has. A restore cannot have lost an older account."""
    return int(await connection.scalar(_NEWEST_SURVIVOR, {"vpd": vpd}) or 0)


_SEEN: Final = text("SELECT seen FROM outbound.accounts WHERE vpd = :vpd AND person_id = :person_id")

_WRITTEN: Final = text(
    "SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND seen IS NOT NULL "
    "AND NOT (:only_active AND CAST(seen->>'suspended' AS boolean)) ORDER BY person_id"
)

_MERGED_RECORDS: Final = """CASE WHEN a.holder = '' THEN '[]' ELSE (
    SELECT COALESCE(jsonb_agg(g.own_person), '[]') FROM unnest(a.related || (a.vpd || '-' || a.person_id)) AS k(key)
    CROSS JOIN LATERAL (SELECT own_person FROM outbound.accounts
        WHERE (vpd, person_id, holder) = (a.vpd, substr(k.key, length(a.vpd) + 2), a.holder)
            AND own_person IS NOT NULL LIMIT 1) g) END"""
_LINKED_EMAIL: Final = """COALESCE(CASE WHEN a.former_emails <> '{}' THEN (
    SELECT c->>'email' FROM outbound.matches m, jsonb_array_elements(m.candidates) c
    WHERE (m.vpd, m.person_id) = (a.vpd, a.person_id) AND c->>'lms_id' = m.lms_id LIMIT 1) END, '')"""
_DECODER: Final = msgspec.json.Decoder(AccountRow)
_IS_READY: Final = f"(a.not_before IS NULL OR a.not_before <= :ready_by) AND {ACCOUNT_BARRIER}"
_MAY_WRITE: Final = f"{_IS_READY} AND {build_write_condition('accounts', 'a')}"
_PAGES: Final = {
    selection: _build_query(condition, "LIMIT :rows")
    for selection, condition in {
        AccountSelection.PENDING: f"(a.dirty OR a.look_on <= :day) AND {_MAY_WRITE} "
        "AND (a.seen IS NOT NULL OR NOT a.dirty OR a.matched NOT IN ('', 'linked'))",
        AccountSelection.UNMATCHED: f"a.dirty AND a.seen IS NULL AND a.matched = '' AND {ACCOUNT_BARRIER}",
        AccountSelection.UNTOUCHED_LINKS: f"a.dirty AND a.seen IS NULL AND a.matched = 'linked' AND {_MAY_WRITE}",
        AccountSelection.WITH_MESSAGES: "a.login_messages <> '' AND NOT CAST(a.seen->>'suspended' AS boolean) "
        f"AND a.person_id > :after AND {build_stage_condition('accounts', 'a')}",
        AccountSelection.ALL: "a.person_id > :after",
    }.items()
}
_BY_PERSON: Final = _build_query("a.person_id = ANY(CAST(:people AS text[]))")
_HOLDERS: Final = _build_query(f"""(a.dirty OR a.refused <> '' AND a.refused IN ('username-taken', 'email-taken'))
    AND (lower(a.seen->>'username') = ANY(CAST(:username AS text[]))
        OR lower(a.seen->>'email') = ANY(CAST(:email AS text[]))) AND {_MAY_WRITE}""")
_NEWEST_BARRIER: Final = "(SELECT COALESCE(max(g.upto), 0) FROM outbound.gates g WHERE g.vpd = t.vpd)"

_MAY_WRITE_ACCOUNT: Final = build_stage_condition("accounts", "a", "t.is_planning")

TRUSTS_WITH_WORK: Final = f"""
SELECT t.vpd FROM unnest(CAST(:vpds AS text[]), CAST(:syncs_jobs AS boolean[]), CAST(:is_planning AS boolean[]))
    AS t(vpd, jobs, is_planning) WHERE
COALESCE((SELECT min(a.file_no) FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.dirty) <= {_NEWEST_BARRIER}, false)
    AND ((SELECT true FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.dirty AND {_IS_READY}
            AND a.seen IS NULL AND a.matched = '' ORDER BY a.person_id LIMIT 1)
        OR {build_trust_condition("accounts", "t.vpd", "t.is_planning")}
        AND (SELECT true FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.dirty AND {_IS_READY}
            AND {_MAY_WRITE_ACCOUNT} ORDER BY a.file_no LIMIT 1))
OR (SELECT true FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.look_on <= :day AND {_IS_READY}
        AND {_MAY_WRITE_ACCOUNT} LIMIT 1)
OR t.jobs AND (SELECT true FROM outbound.accounts a
    WHERE a.vpd = t.vpd AND a.jobs_dirty AND a.seen IS NOT NULL AND {ACCOUNT_BARRIER} AND {_MAY_WRITE_ACCOUNT}
    ORDER BY a.file_no LIMIT 1)
OR t.jobs AND {build_trust_condition("accounts", "t.vpd", "t.is_planning")}
    AND (SELECT true FROM outbound.hierarchy h WHERE h.vpd = t.vpd AND h.dirty AND
    {FILE_BARRIER.format(row="h")} LIMIT 1)
OR (SELECT true FROM outbound.matches m WHERE m.vpd = t.vpd AND m.state = 'returning' LIMIT 1)
OR (SELECT true FROM outbound.held_changes h WHERE (h.vpd, h.kind, h.state) = (t.vpd, 'resets', 'approved') LIMIT 1)
OR t.is_planning AND (SELECT true FROM outbound.stages s
    WHERE s.vpd = t.vpd AND s.state = 'rolling-back' AND s.stage <> 'completions' LIMIT 1)
OR {build_trust_condition("training", "t.vpd", "t.is_planning")}
    AND COALESCE((SELECT min(d.file_no) FROM outbound.deliveries d
        WHERE d.vpd = t.vpd AND d.state IN ('wanted', 'withdrawing')) <= {_NEWEST_BARRIER}, false)
    AND (SELECT true FROM outbound.deliveries d JOIN outbound.accounts a USING (vpd, person_id)
        WHERE d.vpd = t.vpd AND {IS_DUE.format(day="to_char(CAST(:day AS date), 'YYYY-MM-DD')")}
        AND NOT {IS_AWAITING_HISTORY.format(row="a")} AND {build_stage_condition("training", "a", "t.is_planning")}
        AND {HAS_ACCOUNT.format(row="a")} AND {FILE_BARRIER.format(row="d")} ORDER BY d.file_no
            LIMIT 1)
"""
"""Runs after every batch of events, so it must be cheap.

While a file is arriving, all its rows are dirty and blocked. An index finds the oldest, and if that is blocked the rest
are not read. EXISTS is avoided because, on a table that has just grown from empty, the planner would scan all trusts'
rows.
"""

_TRUSTS: Final = text(TRUSTS_WITH_WORK)

_SELECT: Final = "SELECT a.person_id, a.revision, a.person, a.matched, a.directory_name, a.closes_on"

_EVERYONE: Final = text("""
SELECT person_id, revision, matched, directory_name, closes_on,
    CASE WHEN person_id <> ALL(CAST(:loaded AS text[])) THEN person END AS person
FROM outbound.accounts WHERE vpd = :vpd ORDER BY person_id
""")

_LOCK_UNWRITTEN: Final = text(
    f"{_SELECT} FROM outbound.accounts a WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[])) "
    "AND a.seen IS NULL ORDER BY a.person_id FOR UPDATE"
)

_LOCK_LINKED: Final = text("""
SELECT person_id FROM outbound.accounts a JOIN outbound.matches m USING (vpd, person_id)
WHERE vpd = :vpd AND (m.state, m.reason) = ('linked', 'all-agree') AND a.handover IS NULL
ORDER BY person_id FOR UPDATE OF a
""")
_LOCK_PEOPLE: Final = text(
    "SELECT person_id, revision, person, directory_name, seen IS NOT NULL AS has_account, seen->>'lms_id' AS lms_id, "
    "handover IS NOT NULL AS is_handed_over FROM outbound.accounts "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) ORDER BY person_id FOR UPDATE"
)

_UNWRITTEN_LINKS: Final = text(
    "SELECT person_id FROM outbound.matches m JOIN outbound.accounts a USING (vpd, person_id) "
    "WHERE vpd = :vpd AND m.state = 'linked' AND a.seen IS NULL AND a.handover IS NULL"
)

_OWNER: Final = text("""
SELECT vpd, seen->>'lms_id' AS lms_id FROM outbound.accounts
WHERE vpd = ANY(CAST(:vpds AS text[])) AND seen->>'lms_id' = ANY(CAST(:lms_ids AS text[])) AND seen->>'lms_id' <> ''
UNION ALL
SELECT vpd, lms_id FROM outbound.matches
WHERE vpd = ANY(CAST(:vpds AS text[])) AND lms_id = ANY(CAST(:lms_ids AS text[])) AND lms_id <> ''
LIMIT 1
""")

_BY_LMS_IDS: Final = text(
    "SELECT seen->>'lms_id' AS lms_id, person_id FROM outbound.accounts "
    "WHERE vpd = :vpd AND seen->>'lms_id' = ANY(CAST(:lms_ids AS text[]))"
)

_GROUP_HOLDERS: Final = text(
    "SELECT person_id, holder FROM outbound.accounts "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND starts_with(holder, vpd || '-')"
)

HAS_REFUSALS: Final = text(
    "SELECT "
    + any_of(
        has_rows("outbound.accounts", "vpd = :vpd AND (refused <> '' OR jobs_refused <> '')"),
        has_rows("outbound.hierarchy", "vpd = :vpd AND refused <> ''"),
        has_rows("outbound.deliveries", f"vpd = :vpd AND {REFUSED_LEARNING}"),
    )
)

_RECORDS_DECODER: Final = msgspec.json.Decoder(PersonRecords)

_IS_KEPT_BY_ANOTHER: Final = """(c->>'certification' <> '' AND EXISTS (SELECT FROM outbound.deliveries other
    WHERE (other.vpd, other.person_id) = (d.vpd, d.person_id) AND other.ended IN ('withdrawn', 'reported')
        AND other.written @> jsonb_build_array(c) OFFSET 0))"""
"""SQL condition: copy ``c`` is still there for an achievement whose withdrawal waits or was declined."""

_RECORDS: Final = text(f"""
SELECT a.person_id, CAST(json_build_array(
    COALESCE((SELECT m.state = 'returning' OR m.state = 'asked' AND (m.reason <> 'account-gone' OR m.candidates <> '[]')
        AND a.matched = 'asked' FROM outbound.matches m WHERE (m.vpd, m.person_id) = (a.vpd, a.person_id)), false),
    CASE WHEN a.jobs_dirty OR a.jobs_refused <> '' THEN '{{}}' ELSE a.jobs END,
    COALESCE((SELECT json_agg(json_build_array(d.person_id, d.key, d.kind, COALESCE(d.content->>'certification', ''),
        COALESCE(d.content->>'achieved_on', ''), COALESCE(d.content->>'expires_on', ''),
        CASE WHEN d.state IN ('wanted', 'refused') THEN 'pending' WHEN {IS_LIVE.format(row="d")} THEN 'written'
            ELSE 'ended' END,
        CASE WHEN d.retired <> '[]' AND d.state <> 'held'
        THEN (SELECT jsonb_agg(c) FROM jsonb_array_elements(d.retired) c
            WHERE NOT (d.written || d.withdrawals) @> jsonb_build_array(c) AND NOT {_IS_KEPT_BY_ANOTHER}) END,
        CASE WHEN {UNWANTED_IN_LMS} THEN {UNWANTED_COPIES} END,
        CASE WHEN d.ended = 'superseded' THEN (SELECT jsonb_agg(c) FROM jsonb_array_elements(d.written) c
            WHERE NOT d.retired @> jsonb_build_array(c)) END))
    FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id) = (a.vpd, a.person_id) AND COALESCE(a.person->>'same_as', '') = ''), '[]'),
    COALESCE(h.completions, '[]'), COALESCE(h.removed, '[]'),
    (SELECT o.account FROM outbound.observed_accounts o WHERE (o.vpd, o.person_id) = (a.vpd, a.person_id)),
    COALESCE((SELECT o.records FROM outbound.observed_training o
        WHERE (o.vpd, o.person_id) = (a.vpd, a.person_id)), '[]'),
    a.inherited IS NOT NULL, COALESCE(h.conflicts, '[]'), COALESCE(h.left_over, '[]'),
    COALESCE(h.uncounted, '[]'), COALESCE(h.coverage, '{{}}')) AS text)
FROM unnest(CAST(:people AS text[])) AS p(person_id)
CROSS JOIN LATERAL (SELECT * FROM outbound.accounts WHERE (vpd, person_id) = (:vpd, p.person_id) LIMIT 1) a
LEFT JOIN LATERAL (SELECT completions, removed, conflicts, left_over, uncounted, coverage FROM outbound.training_history
    WHERE (vpd, person_id) = (a.vpd, a.person_id) LIMIT 1) h ON true
""")
"""One JSON text per person, which is decoded straight into typed objects.

A match that only says that the account is gone, with no candidate, is not a dispute: a lost account is created again.
"""
_NEWEST_SURVIVOR: Final = text("""
SELECT max(CAST(a.seen->>'lms_id' AS bigint)) FROM outbound.accounts a
JOIN outbound.observed_accounts o USING (vpd, person_id)
WHERE vpd = :vpd AND a.seen->>'lms_id' = o.account->>'lms_id' AND a.seen->>'lms_id' ~ '^[0-9]{1,18}$'
""")
