"""The shared state of each trust's LMS connection: its lease holder, and any backoff with the reason.

The database stores timestamps by its own clock. Here they are seconds on this process's monotonic clock.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta
from time import monotonic
from typing import Any, Final

import msgspec
from sqlalchemy import ColumnElement, Row, Text, func, select, text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.outbound.lms.circuit import Circuit
from services.outbound.model.keys import make_idnumber
from services.outbound.store.accounts import people_store
from services.outbound.store.accounts.people_store import TRUSTS_WITH_WORK
from services.outbound.store.outcomes import news
from services.outbound.store.schema import OPEN_PLAN, OPEN_RUN, SITE_MEMORY, SITES
from services.outbound.store.to_lms import catalogue_link_store
from shared.config import TrustConfig
from shared.db.bulk import build_bulk_insert, execute_bulk, to_json
from shared.db.conditions import any_of, has_rows
from shared.db.engine import autocommit
from shared.events import CertificationLink
from shared.lms.driver_state import StateEntries
from shared.lms.writer_port import Account, Finding, SiteProblem
from shared.platform.subject_access import DataSubject


@dataclass(slots=True)
class LmsConnectionState:
    """The state of one LMS connection."""

    lease_holder: str = ""
    """The process that last held the lease."""
    is_leased: bool = False
    """Whether the lease is still valid."""
    circuit: Circuit = field(default_factory=Circuit)
    findings: tuple[Finding, ...] = ()
    credentials_hash: str = ""
    """Hash of the credentials in use when the last backoff began."""
    calls_until: float | None = 0.0
    """When the calls made so far stop counting towards the rate limit. None during a pass or after a crash."""
    next_results_poll: float = 0.0
    checked_on: date | None = None
    has_open_run: bool = False
    """Whether a reconciliation or a plan has been requested and has not finished, or the outcomes have news."""
    problems: tuple[SiteProblem, ...] = ()
    """What the plugin last reported about the site's health."""
    pending_since: datetime | None = None
    """Since when it has always had work due."""
    has_worked: bool = False
    """Whether this pass has done something that may change the outcomes."""
    has_dry_run: bool = False
    has_open_plan: bool = False


async def load_states(connection: AsyncConnection, vpds: Sequence[str]) -> dict[str, LmsConnectionState]:
    """Return these trusts' connection states, with defaults for any never synced."""
    rows = (await connection.execute(_LOAD, {"vpds": list(vpds)})).all()
    return {vpd: LmsConnectionState() for vpd in vpds} | {row.vpd: _to_state(row) for row in rows}


async def acquire_lease(
    connection: AsyncConnection, vpd: str, holder_id: str, seconds: float
) -> LmsConnectionState | None:
    """Lease an LMS for ``seconds``. Return its previous state, or None if another process holds the lease."""
    params = {"vpd": vpd, "vpds": [vpd], "keeper": holder_id, "seconds": seconds}
    row = (await connection.execute(_ACQUIRE, params)).first()
    if row is None:
        return None
    return _to_state(row) if row.vpd else LmsConnectionState()


def _to_state(row: Row[*tuple[Any, ...]]) -> LmsConnectionState:
    now = monotonic()
    return LmsConnectionState(
        row.kept_by,
        row.kept,
        Circuit(None if row.waits is None else now + row.waits, row.failures, row.code),
        tuple(msgspec.convert(row.findings, list[Finding])) if row.findings else (),
        row.tried_with,
        None if row.calls is None else now + row.calls,
        now + row.news,
        row.looked_on,
        row.has_open_run,
        msgspec.convert(row.problems, tuple[SiteProblem, ...]),
        row.pending_since,
        has_dry_run=row.has_dry_run,
        has_open_plan=row.has_open_plan,
    )


async def renew_leases(connection: AsyncConnection, vpds: Sequence[str], holder_id: str, seconds: float) -> None:
    """Extend those of the leases that this process still holds."""
    await connection.execute(_RENEW, {"vpds": list(vpds), "keeper": holder_id, "seconds": seconds})


async def save_state(connection: AsyncConnection, trust: TrustConfig, state: LmsConnectionState, now: datetime) -> None:
    """Store the state of an LMS whose lease this process holds, and whether it still has work due."""
    now_monotonic = monotonic()
    until = state.circuit.until
    calls = state.calls_until
    params = people_store.build_work_params([trust], now) | {
        "ready_by": now + timedelta(days=1),  # a change whose outcome is unknown is pending too
        "vpd": trust.vpd,
        "keeper": state.lease_holder,
        "waits": None if until is None else until - now_monotonic,
        "code": state.circuit.code,
        "failures": state.circuit.failures,
        "findings": to_json(state.findings),
        "problems": to_json(state.problems),
        "tried_with": state.credentials_hash,
        "calls": None if calls is None else calls - now_monotonic,
        "news": state.next_results_poll - now_monotonic,
        "looked_on": state.checked_on,
        "has_worked": state.has_worked,
    }
    await connection.execute(_SAVE, params)


async def count_people_to_load(
    connection: AsyncConnection, vpds: Sequence[str], with_runs: Sequence[str]
) -> dict[str, int]:
    """Return the size of each of these trusts that has someone to match, or is among those with an open run."""
    rows = await connection.execute(_PEOPLE_TO_LOAD, {"vpds": vpds, "with_runs": with_runs})
    return {row.vpd: row.people for row in rows}


async def list_renewal_problems(connection: AsyncConnection, vpd: str) -> list[SiteProblem]:
    """Return what keeps courses from being renewed, as the plugin last reported it."""
    states = await load_states(connection, [vpd])
    return [problem for problem in states[vpd].problems if problem.unrenewable]


async def get_error(connection: AsyncConnection, vpd: str) -> str:
    """Return the code of the error for which a trust's LMS waits, or an empty string."""
    return await connection.scalar(select(SITES.c.code).where(SITES.c.vpd == vpd)) or ""


async def ensure_site(connection: AsyncConnection, vpd: str) -> None:
    """Give a site its row before a plan or a run is requested, because the open ones are loaded with its state."""
    await connection.execute(text(ENSURE_SITE), {"vpd": vpd})


async def end_backoff(connection: AsyncConnection, vpd: str) -> None:
    """Allow an LMS to be tried at once. The error code is retained until it succeeds."""
    await connection.execute(text("UPDATE outbound.sites SET waits_until = NULL WHERE vpd = :vpd"), {"vpd": vpd})


async def reset_all(connection: AsyncConnection) -> None:
    """Clear all leases and backoffs. Use only when no other process is running."""
    await connection.execute(_RESET)


class DriverStore:
    """Gives drivers the accounts as last accepted by the LMS, and storage for their own state."""

    def __init__(self, engine: AsyncEngine, vpd: str) -> None:
        self._engine = engine
        self._vpd = vpd

    async def get_account(self, idnumber: str) -> Account | None:
        """Return the last version of the account that the LMS accepted, or None."""
        async with self._engine.connect() as connection:
            return await people_store.load_last_accepted(connection, self._vpd, idnumber)

    async def list_idnumbers(self) -> list[str]:
        """Return the idnumbers of all accounts that the LMS has accepted."""
        async with self._engine.connect() as connection:
            return [make_idnumber(self._vpd, key) for key in await people_store.list_written(connection, self._vpd)]

    async def load_links(self) -> list[CertificationLink]:
        """Return the certifications' keys as of ``ingest``'s last poll."""
        async with autocommit(self._engine) as connection:
            return await catalogue_link_store.load_links(connection, self._vpd)

    def driver_storage(self, driver: str) -> "DriverStateStorage":
        """Return the storage for a driver's state."""
        return DriverStateStorage(self._engine, self._vpd, driver)


class DriverStateStorage:
    """Stores one driver's state in the database."""

    def __init__(self, engine: AsyncEngine, vpd: str, driver: str) -> None:
        self._engine = engine
        self._scope = {"vpd": vpd, "driver": driver}

    async def load(self) -> StateEntries:
        """Return all entries."""
        async with autocommit(self._engine) as connection:
            return {row.key: row.said for row in await connection.execute(_LOAD_MEMORY, self._scope)}

    async def save(self, changed: StateEntries) -> None:
        """Save all changes in one transaction. A value of None deletes its entry."""
        entries = [(key, to_json(value)) for key, value in sorted(changed.items()) if value is not None]
        deleted = [(key,) for key, value in changed.items() if value is None]
        async with self._engine.begin() as connection:
            await execute_bulk(connection, _UPSERT, ("key", "said"), entries, **self._scope)
            await execute_bulk(connection, _DELETE, ("keys",), deleted, **self._scope)


async def list_certifications_in_use(connection: AsyncConnection, vpd: str, among: Sequence[str]) -> list[str]:
    """Return those of these certifications that ESR's live training leads to, or that have a mapped completion."""
    return list(await connection.scalars(_IN_USE, {"vpd": vpd, "certifications": among}))


_LOAD: Final = text(f"""
SELECT vpd, kept_by, COALESCE(kept_until > clock_timestamp(), false) AS kept, code, failures, findings, tried_with,
    CAST(extract(epoch FROM waits_until - clock_timestamp()) AS float8) AS waits,
    CAST(extract(epoch FROM calls_until - clock_timestamp()) AS float8) AS calls,
    CAST(COALESCE(extract(epoch FROM news_at - clock_timestamp()), 0) AS float8) AS news, looked_on, problems,
    pending_since,
    COALESCE((SELECT true FROM outbound.reconciliations r WHERE r.vpd = s.vpd AND {OPEN_RUN} LIMIT 1),
        (SELECT true FROM outbound.plans p WHERE p.vpd = s.vpd AND {OPEN_PLAN} LIMIT 1),
        (SELECT true FROM outbound.outcome_checks c WHERE c.vpd = s.vpd AND {news.IS_DUE}), false)
        AS has_open_run,
    (SELECT true FROM outbound.reconciliations r WHERE r.vpd = s.vpd AND is_dry_run AND {OPEN_RUN} LIMIT 1) IS TRUE
        AS has_dry_run,
    (SELECT true FROM outbound.plans p WHERE p.vpd = s.vpd AND {OPEN_PLAN} LIMIT 1) IS TRUE AS has_open_plan
FROM outbound.sites s WHERE vpd = ANY(CAST(:vpds AS text[]))
""")

HAS_OPEN_RUN: Final = any_of(
    has_rows("outbound.reconciliations", OPEN_RUN),
    has_rows("outbound.plans", OPEN_PLAN),
    has_rows("outbound.outcome_checks", news.IS_DUE),
)
HAS_FINDINGS: Final = has_rows("outbound.sites", "findings <> '[]'")

_ACQUIRE: Final = text(f"""
WITH acquired AS (
INSERT INTO outbound.sites AS held (vpd, kept_by, kept_until)
VALUES (:vpd, :keeper, clock_timestamp() + make_interval(secs => CAST(:seconds AS float8)))
ON CONFLICT (vpd) DO UPDATE SET kept_by = excluded.kept_by, kept_until = excluded.kept_until, calls_until = NULL
WHERE held.kept_by = excluded.kept_by OR held.kept_until IS NULL OR held.kept_until <= clock_timestamp()
RETURNING true)
SELECT previous.* FROM acquired LEFT JOIN ({_LOAD.text}) previous ON true
""")
"""A statement does not see its own changes, so this returns the state from before the lease."""

_PEOPLE_TO_LOAD: Final = text("""
SELECT t.vpd, (SELECT count(*) FROM outbound.accounts a WHERE a.vpd = t.vpd) AS people
FROM unnest(CAST(:vpds AS text[])) AS t(vpd)
WHERE t.vpd = ANY(CAST(:with_runs AS text[])) OR (SELECT true FROM outbound.accounts a
    WHERE a.vpd = t.vpd AND a.dirty AND a.seen IS NULL AND a.matched = '' ORDER BY a.file_no LIMIT 1)
""")

ENSURE_SITE: Final = (
    "INSERT INTO outbound.sites (vpd, calls_until) VALUES (:vpd, clock_timestamp()) ON CONFLICT DO NOTHING"
)
_RENEW: Final = text("""
UPDATE outbound.sites SET kept_until = clock_timestamp() + make_interval(secs => CAST(:seconds AS float8))
WHERE vpd = ANY(CAST(:vpds AS text[])) AND kept_by = :keeper
""")

_SAVE: Final = text(f"""
WITH noted AS ({news.NOTE_NEWS} AND :has_worked)
UPDATE outbound.sites SET waits_until = clock_timestamp() + make_interval(secs => CAST(:waits AS float8)),
    code = :code, failures = :failures, findings = CAST(:findings AS jsonb), tried_with = :tried_with,
    calls_until = clock_timestamp() + make_interval(secs => CAST(:calls AS float8)),
    news_at = clock_timestamp() + make_interval(secs => CAST(:news AS float8)), looked_on = :looked_on,
    problems = CAST(:problems AS jsonb), pending_since = CASE WHEN EXISTS ({TRUSTS_WITH_WORK})
        OR {has_rows("outbound.reconciliations", f"vpd = :vpd AND {OPEN_RUN}")} THEN COALESCE(pending_since, :now) END
WHERE vpd = :vpd AND kept_by = :keeper
""")

_RESET: Final = text(
    "WITH rested AS (UPDATE outbound.outcome_checks SET rests_until = NULL) "
    "UPDATE outbound.sites SET kept_by = '', kept_until = NULL, waits_until = NULL, code = '', failures = 0, "
    "findings = '[]'"
)


_LOAD_MEMORY: Final = text("SELECT key, said FROM outbound.site_memory WHERE vpd = :vpd AND driver = :driver")

_UPSERT: Final = build_bulk_insert(SITE_MEMORY, ("key", "said"), scalars=("vpd", "driver"), on_conflict="update")

_DELETE: Final = text(
    "DELETE FROM outbound.site_memory WHERE vpd = :vpd AND driver = :driver AND key = ANY(CAST(:keys AS text[]))"
)

_IN_USE: Final = text("""
SELECT DISTINCT content->>'certification' FROM outbound.deliveries
WHERE vpd = :vpd AND ended = '' AND content->>'certification' = ANY(CAST(:certifications AS text[]))
UNION
SELECT c->>'certification' FROM outbound.training_history, jsonb_array_elements(completions) c
WHERE vpd = :vpd AND c->>'mapped' = 'true' AND c->>'certification' = ANY(CAST(:certifications AS text[]))
""")


def is_import_state(who: DataSubject) -> ColumnElement[bool]:
    """Select what a driver has stored about these people.

    A linked account's entries are under its own idnumber, which a ``user-key`` entry maps to the bridge's.
    """
    memory = SITE_MEMORY.alias()
    own_idnumbers = select(func.substr(memory.c.key, len("user-key/") + 1)).where(
        memory.c.vpd == who.vpd,
        memory.c.key.startswith("user-key/"),
        memory.c.said.op("#>>", return_type=Text)(text("'{}'")).in_(who.idnumbers),
    )
    idnumber = func.substr(SITE_MEMORY.c.key, func.strpos(SITE_MEMORY.c.key, "/") + 1)
    return SITE_MEMORY.c.key.startswith("user") & (idnumber.in_(who.idnumbers) | idnumber.in_(own_idnumbers))
