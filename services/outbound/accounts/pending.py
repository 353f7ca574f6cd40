"""Queries for accounts that differ from their desired state, and for recording the results.

Nothing is pending until its source file is fully accounted for. An operation with an unknown outcome waits until the
outcome can be looked up.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import Any, Final

import msgspec
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.approval_store import IS_APPROVED
from services.outbound.accounts.shared_addresses import HAS_SHARED_ADDRESS
from services.outbound.barriers import ACCOUNT_BARRIER, FILE_BARRIER
from services.outbound.desired_state import is_retired
from services.outbound.learning.pending import HAS_ACCOUNT, IS_AWAITING_HISTORY, IS_DUE
from services.outbound.plan.stages import build_stage_condition, build_trust_condition, build_write_condition
from shared.config import TrustConfig
from shared.db.conditions import any_of, has_rows
from shared.events import Person
from shared.lms.writer_port import Account

UNRELEASED_SUSPENSION: Final = (
    "{row}.closes_on <= :day AND {row}.seen IS NOT NULL AND NOT (CAST({row}.seen->>'suspended' AS boolean)) "
    f"AND NOT {{row}}.released AND NOT {{row}}.lms_suspends AND NOT {IS_APPROVED}"
)
"""SQL condition: the account is due to be suspended and that was neither released nor approved in advance."""

MANAGER_ACCOUNT: Final = (
    "COALESCE((SELECT m.holder FROM outbound.accounts m "
    "WHERE (m.vpd, m.person_id) = (a.vpd, a.person->>'manager_person_id')), '')"
)
"""SQL expression: if the manager of ``a`` has several records, the key of the account that they share."""


@dataclass(frozen=True, slots=True)
class AccountRow:
    """A person's latest state, and their account as last accepted by the LMS."""

    person_id: str
    revision: int
    person: Person
    seen: Account | None
    matched: str = ""
    directory_name: str = ""
    closes_on: date | None = None
    closed_on: date | None = None
    """When the bridge last suspended the account, or found it already suspended when due."""
    refused: str = ""
    """The error code of the most recent rejection."""
    stream: str = ""
    file_no: int = 0
    """With ``stream``, the file that the person's latest event came from."""
    taken: Mapping[str, str] = field(default_factory=dict)
    """See ``taken_values``."""
    has_shared_address: bool = False
    """Whether several people have the person's e-mail address."""
    has_been_grouped: bool = False
    """Whether the account may have been written from another of the person's records."""
    borrowed_emails: Sequence[str] = ()
    """The addresses that it was given from such records, in lower case."""
    holder: str = ""
    """The key of the account that the person's records share."""
    manager_account: str = ""
    """The ``holder`` of the person's manager."""
    is_only_open_account: bool = False
    """Whether it is due to close in favour of an account that someone has suspended or removed in the LMS."""
    is_refreshed: bool = False
    """Whether ``seen`` has values from the LMS that are not stored yet."""

    @property
    def is_linked(self) -> bool:
        """Whether the account existed before the bridge."""
        return self.matched in ("linked", "asked")

    @property
    def is_suspended_externally(self) -> bool:
        """Whether the account was suspended in the LMS before it was linked to the person."""
        is_suspended = self.seen is not None and self.seen.suspended and not is_retired(self.seen)
        return is_suspended and self.matched == "linked" and self.closed_on is None


@dataclass(frozen=True, slots=True)
class AccountResult:
    """The result of processing one account. A value of None leaves its column unchanged.

    ``account``: its new state. ``done``: no further step follows. ``refused``: the LMS's code. ``not_before``: set if
    the outcome is unknown. ``look_on``: the business day to check again. ``released``: the guard must not hold its
    suspension. ``warnings``: space-separated codes of substituted values.
    """

    person_id: str
    revision: int
    account: Account | None = None
    refused: str = ""
    done: bool = True
    closed_on: date | None = None
    matched: str | None = None
    not_before: datetime | None = None
    look_on: date | None = None
    directory_name: str | None = None
    released: bool = False
    warnings: str | None = None
    taken: Mapping[str, str] | None = None
    lms_suspends: bool | None = None
    login_messages: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class WorkQuery:
    """Parameters for finding a trust's pending work. ``jobs``: job assignments are sent to its LMS.

    ``held``: at today's last check the guard held its suspensions, so no more would be sent.
    """

    jobs: bool
    held: bool = False
    is_planning: bool = False


HAS_PENDING: Final = any_of(
    has_rows("outbound.accounts", "dirty"),
    has_rows("outbound.accounts", "look_on <= :today"),
    has_rows("outbound.matches", "state = 'returning'"),
    has_rows("outbound.stages", "state = 'rolling-back'"),
    has_rows("outbound.deliveries", "state IN ('wanted', 'withdrawing')"),
)
"""SQL condition: ``find_trusts_with_work`` may find a trust, apart from work on jobs."""
HAS_PENDING_JOBS: Final = any_of(
    has_rows("outbound.accounts", "jobs_dirty AND seen IS NOT NULL"), has_rows("outbound.hierarchy", "dirty")
)


async def find_trusts_with_work(
    connection: AsyncConnection, queries: Mapping[str, WorkQuery], day: date, now: datetime
) -> set[str]:
    """Return the trusts whose LMS may have pending work."""
    params = {name: [getattr(query, name) for query in queries.values()] for name in ("jobs", "held", "is_planning")}
    return set(await connection.scalars(_TRUSTS, {"vpds": list(queries), "day": day, "now": now} | params))


async def load_pending_accounts(
    connection: AsyncConnection, trust: TrustConfig, day: date, now: datetime, *, suspensions_held: bool
) -> list[AccountRow]:
    """Return accounts that may be out of date, excluding suspensions while the guard holds them."""
    params = _build_params(trust, now) | {"day": day, "rows": trust.lms.rows, "held": suspensions_held}
    return [_to_account_row(row) for row in await connection.execute(_DIRTY, params)]


async def load_untouched_links(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[AccountRow]:
    """Return people who have been linked to an account that the bridge has not taken over yet."""
    params = _build_params(trust, now) | {"rows": trust.lms.rows}
    return [_to_account_row(row) for row in await connection.execute(_UNTOUCHED_LINKS, params)]


async def load_page(connection: AsyncConnection, vpd: str, after: str, limit: int) -> list[AccountRow]:
    """Return the next accounts in order of person ID, whether or not they are pending."""
    params = {"vpd": vpd, "after": after, "rows": limit}
    return [_to_account_row(row) for row in await connection.execute(_PAGE, params)]


async def load_accounts(connection: AsyncConnection, vpd: str, people: Collection[str]) -> list[AccountRow]:
    """Return these people's accounts."""
    params = {"vpd": vpd, "people": sorted(people)}
    return [_to_account_row(row) for row in await connection.execute(_BY_PERSON, params)]


def _build_params(trust: TrustConfig, now: datetime) -> dict[str, object]:
    return {"vpd": trust.vpd, "now": now, "is_planning": trust.is_planning}


async def load_holders(
    connection: AsyncConnection, trust: TrustConfig, now: datetime, values: Collection[tuple[str, str]]
) -> tuple[list[AccountRow], set[str]]:
    """Return the accounts with an unapplied change that have one of these user names or e-mail addresses.

    Also return the IDs of those whose change was refused because of another account, and is not due for a retry.
    """
    params = {name: [value for kind, value in values if kind == name] for name in ("username", "email")}
    rows = (await connection.execute(_HOLDERS, params | _build_params(trust, now))).all()
    return [_to_account_row(row) for row in rows], {row.person_id for row in rows if not row.dirty}


async def mark_dirty(connection: AsyncConnection, vpd: str, people: Collection[str]) -> None:
    """Make accounts pending again."""
    await connection.execute(_MARK_DIRTY, {"vpd": vpd, "people": sorted(people)})


def _to_account_row(row: Row[Any]) -> AccountRow:
    return AccountRow(
        row.person_id,
        row.revision,
        msgspec.convert(row.person, Person),
        msgspec.convert(row.seen, Account) if row.seen else None,
        row.matched,
        row.directory_name,
        row.closes_on,
        row.closed_on,
        row.refused,
        row.stream,
        row.file_no,
        row.taken,
        row.has_shared_address,
        row.has_been_grouped,
        row.borrowed_emails or (),
        row.holder,
        row.manager_account,
    )


async def load_last_accepted(connection: AsyncConnection, vpd: str, idnumber: str) -> Account | None:
    """Return the last version of the account that the LMS accepted, or None."""
    accepted = await connection.scalar(_SEEN, {"vpd": vpd, "person_id": idnumber.removeprefix(f"{vpd}-")})
    return msgspec.convert(accepted, Account) if accepted else None


async def save_results(connection: AsyncConnection, vpd: str, results: Sequence[AccountResult]) -> None:
    """Store the results of processing accounts."""
    if not results:
        return
    ordered = sorted(results, key=lambda result: result.person_id)
    await connection.execute(
        _SAVE_RESULTS,
        {
            "vpd": vpd,
            "person_id": [result.person_id for result in ordered],
            "revision": [result.revision for result in ordered],
            "seen": [msgspec.json.encode(result.account).decode() if result.account else None for result in ordered],
            "refused": [result.refused for result in ordered],
            "done": [result.done for result in ordered],
            "closed_on": [result.closed_on for result in ordered],
            "matched": [result.matched for result in ordered],
            "not_before": [result.not_before for result in ordered],
            "look_on": [result.look_on for result in ordered],
            "directory_name": [result.directory_name for result in ordered],
            "warnings": [result.warnings for result in ordered],
            "released": [result.released for result in ordered],
            "taken": [
                None if result.taken is None else msgspec.json.encode(result.taken).decode() for result in ordered
            ],
            "lms_suspends": [result.lms_suspends for result in ordered],
            "login_messages": [" ".join(result.login_messages) for result in ordered],
        },
    )


async def schedule_search(connection: AsyncConnection, vpd: str, day: date, owners: Sequence[str]) -> None:
    """Schedule a search, from business ``day``, for accounts that the LMS did not find.

    Their idnumbers may have been changed, or an import may not have created them yet.
    """
    if owners:
        await connection.execute(_SCHEDULE_SEARCH, {"vpd": vpd, "day": day, "owners": sorted(set(owners))})


_SCHEDULE_SEARCH: Final = text(
    "UPDATE outbound.accounts SET look_on = LEAST(look_on, :day), refused = 'unknown-account' "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:owners AS text[])) AND seen IS NOT NULL AND refused = '' "
    "AND matched <> 'asked'"
)

_SEEN: Final = text("SELECT seen FROM outbound.accounts WHERE vpd = :vpd AND person_id = :person_id")

_IS_READY: Final = f"(a.not_before IS NULL OR a.not_before <= :now) AND {ACCOUNT_BARRIER}"

_SELECT_ACCOUNTS: Final = (
    "SELECT a.person_id, a.revision, a.person, a.seen, a.matched, a.directory_name, a.closes_on, a.closed_on, "
    f"a.refused, a.stream, a.file_no, a.taken, a.dirty, {HAS_SHARED_ADDRESS} AS has_shared_address, "
    "a.own_person IS NOT NULL AS has_been_grouped, a.borrowed_emails, a.holder, "
    f"{MANAGER_ACCOUNT} AS manager_account FROM outbound.accounts a"
)

_IS_OPEN: Final = build_write_condition("accounts", "a")

_PAGE: Final = text(f"{_SELECT_ACCOUNTS} WHERE a.vpd = :vpd AND a.person_id > :after ORDER BY a.person_id LIMIT :rows")

_BY_PERSON: Final = text(
    f"{_SELECT_ACCOUNTS} WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[])) ORDER BY a.person_id"
)

_UNTOUCHED_LINKS: Final = text(
    f"{_SELECT_ACCOUNTS} WHERE a.vpd = :vpd AND a.dirty AND a.seen IS NULL AND a.matched = 'linked' "
    f"AND {_IS_READY} AND {_IS_OPEN} ORDER BY a.person_id LIMIT :rows"
)

_HOLDERS: Final = text(f"""
{_SELECT_ACCOUNTS}
WHERE a.vpd = :vpd AND (a.dirty OR a.refused <> '' AND a.refused IN ('username-taken', 'email-taken'))
    AND (lower(a.seen->>'username') = ANY(CAST(:username AS text[]))
        OR lower(a.seen->>'email') = ANY(CAST(:email AS text[]))) AND {_IS_READY} AND {_IS_OPEN}
ORDER BY a.person_id
""")

_MARK_DIRTY: Final = text(
    "UPDATE outbound.accounts SET dirty = true WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"
)

_DIRTY: Final = text(
    f"{_SELECT_ACCOUNTS} "
    f"WHERE a.vpd = :vpd AND (a.dirty OR a.look_on <= :day) AND {_IS_READY} AND {_IS_OPEN} "
    "AND (a.seen IS NOT NULL OR NOT a.dirty OR a.matched NOT IN ('', 'linked')) "
    f"AND NOT (CAST(:held AS boolean) AND COALESCE({UNRELEASED_SUSPENSION.format(row='a')}, false)) "
    "ORDER BY a.person_id LIMIT :rows"
)

_NOT_HELD: Final = f"NOT (t.held AND COALESCE({UNRELEASED_SUSPENSION.format(row='a')}, false))"

_NEWEST_BARRIER: Final = "(SELECT COALESCE(max(g.upto), 0) FROM outbound.gates g WHERE g.vpd = t.vpd)"

_MAY_WRITE_ACCOUNT: Final = build_stage_condition("accounts", "a", "t.is_planning")

_TRUSTS: Final = text(f"""
SELECT t.vpd
FROM unnest(CAST(:vpds AS text[]), CAST(:jobs AS boolean[]), CAST(:held AS boolean[]), CAST(:is_planning AS boolean[]))
    AS t(vpd, jobs, held, is_planning) WHERE
COALESCE((SELECT min(a.file_no) FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.dirty) <= {_NEWEST_BARRIER}, false)
    AND (SELECT true FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.dirty AND {_IS_READY}
        AND {_NOT_HELD} AND (a.seen IS NULL AND a.matched = '' OR {_MAY_WRITE_ACCOUNT}) ORDER BY a.file_no LIMIT 1)
OR (SELECT true FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.look_on <= :day AND {_IS_READY}
        AND {_NOT_HELD} AND {_MAY_WRITE_ACCOUNT} LIMIT 1)
OR t.jobs AND (SELECT true FROM outbound.accounts a
    WHERE a.vpd = t.vpd AND a.jobs_dirty AND a.seen IS NOT NULL AND {ACCOUNT_BARRIER} AND {_MAY_WRITE_ACCOUNT}
    ORDER BY a.file_no LIMIT 1)
OR t.jobs AND {build_trust_condition("accounts", "t.vpd", "t.is_planning")}
    AND (SELECT true FROM outbound.hierarchy h WHERE h.vpd = t.vpd AND h.dirty AND
    {FILE_BARRIER.format(row="h")} LIMIT 1)
OR (SELECT true FROM outbound.matches m WHERE m.vpd = t.vpd AND m.state = 'returning' LIMIT 1)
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
""")
"""Runs after every batch of events, so it must be cheap.

While a file is arriving, all its rows are dirty and blocked. An index finds the oldest, and if that is blocked the rest
are not read. EXISTS is avoided because, on a table that has just grown from empty, the planner would scan all trusts'
rows.
"""

_SAVE_RESULTS: Final = text("""
UPDATE outbound.accounts a SET seen = COALESCE(CAST(t.seen AS jsonb) || CASE
        WHEN (a.seen->'username', a.seen->'email')
            <> (CAST(t.seen AS jsonb)->'username', CAST(t.seen AS jsonb)->'email')
        THEN jsonb_build_object('previous',
            jsonb_build_object('username', a.seen->'username', 'email', a.seen->'email'))
        ELSE '{}' END, a.seen),
    refused = CASE WHEN a.revision = t.revision THEN t.refused ELSE a.refused END,
    dirty = a.dirty AND NOT (a.revision = t.revision AND t.done),
    closed_on = COALESCE(t.closed_on, a.closed_on), matched = COALESCE(t.matched, a.matched),
    warnings = CASE WHEN NOT a.dirty AND strpos(a.warnings, 'A106') > 0 AND strpos(t.warnings, 'A106') = 0
        THEN trim(t.warnings || ' A106') ELSE COALESCE(t.warnings, a.warnings) END,
    taken = COALESCE(CAST(t.taken AS jsonb), a.taken),
    lms_suspends = COALESCE(t.lms_suspends, a.lms_suspends),
    login_messages = trim(a.login_messages || ' ' || t.login_messages),
    not_before = t.not_before, directory_name = COALESCE(t.directory_name, a.directory_name),
    look_on = CASE WHEN a.revision = t.revision AND t.done THEN t.look_on ELSE a.look_on END,
    released = a.released OR a.revision = t.revision AND t.released, jobs_dirty = a.jobs_dirty OR t.seen IS NOT NULL
        AND a.seen->>'suspended' IS DISTINCT FROM CAST(t.seen AS jsonb)->>'suspended'
FROM unnest(CAST(:person_id AS text[]), CAST(:revision AS bigint[]), CAST(:seen AS text[]), CAST(:refused AS text[]),
    CAST(:done AS boolean[]), CAST(:closed_on AS date[]), CAST(:matched AS text[]),
    CAST(:not_before AS timestamptz[]), CAST(:look_on AS date[]), CAST(:directory_name AS text[]),
    CAST(:released AS boolean[]), CAST(:warnings AS text[]), CAST(:taken AS text[]),
    CAST(:lms_suspends AS boolean[]), CAST(:login_messages AS text[]))
    AS t(person_id, revision, seen, refused, done, closed_on, matched, not_before, look_on, directory_name, released,
        warnings, taken, lms_suspends, login_messages)
WHERE a.vpd = :vpd AND a.person_id = t.person_id
""")
"""``previous`` keeps a changed user name and e-mail address, for an import that later rejects the change.

A daily check keeps the warning A106, because the person has still not been told how to sign in.
"""
