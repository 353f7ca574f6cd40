"""Queries for hierarchy items and job assignments that differ from their desired state."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import msgspec
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.ownership import list_lms_owned
from services.outbound.barriers import ACCOUNT_BARRIER, FILE_BARRIER
from services.outbound.plan.stages import build_trust_condition, build_write_condition
from shared.config import TrustConfig
from shared.events import HierarchyChanged, Person
from shared.lms.writer_port import Account, HierarchyItem, JobAssignment


@dataclass(frozen=True, slots=True)
class UnverifiedJob(JobAssignment):
    """An accepted job that the LMS may have lost since. It equals no desired job, so it is sent again."""

    is_unverified: bool = True


@dataclass(frozen=True, slots=True)
class HierarchyRow:
    """An organisation or position: its latest event, its accepted state and its last refusal code."""

    event: HierarchyChanged
    seen: HierarchyItem | None
    refused: str = ""


@dataclass(frozen=True, slots=True)
class JobsRow:
    """A person as of ``file_no``, whether their account is suspended, and their jobs as last accepted."""

    person_id: str
    revision: int
    file_no: int
    person: Person
    closed: bool
    jobs: dict[str, JobAssignment]
    refused: str = ""
    """The error code of the most recent rejection."""
    is_linked: bool = False
    is_lms_owned: bool = False
    """Whether the LMS owns the account's jobs, so that the bridge leaves them alone."""
    has_been_grouped: bool = False
    """Whether the account may have been given the jobs of another of the person's records."""


@dataclass(frozen=True, slots=True)
class JobsResult:
    """The result of syncing one person's jobs.

    ``refers_to``: their dependencies, named as for ``requeue_dependents``. ``moved``: jobs that changed.
    ``reported_refusal``: the refusal code already published.
    """

    person_id: str
    revision: int
    jobs: dict[str, JobAssignment]
    refused: str = ""
    refers_to: tuple[str, ...] = ()
    done: bool = True
    moved: tuple[JobAssignment, ...] = ()
    outcome_unknown: bool = False
    reported_refusal: str = ""


@dataclass(frozen=True, slots=True)
class JobHolder:
    """A job that the LMS holds for a person. ``claimed_by`` is the file that still gives it to them, or None."""

    person_id: str
    job: JobAssignment
    claimed_by: int | None


@dataclass(frozen=True, slots=True)
class ManagerJobs:
    """A manager's account, which another of their records may hold, and its jobs' idnumbers, primary job first."""

    account: str
    jobs: tuple[str, ...]


async def load_pending_items(connection: AsyncConnection, trust: TrustConfig) -> list[HierarchyRow]:
    """Return hierarchy items that may be out of date, organisations first."""
    return [_to_hierarchy_row(row) for row in await connection.execute(_ITEMS, _build_params(trust))]


async def find_existing_items(
    connection: AsyncConnection, vpd: str, keys: Sequence[tuple[str, str]]
) -> set[tuple[str, str]]:
    """Return the (kind, ESR key) pairs in ``keys`` that exist in both the LMS and ESR."""
    values = {"vpd": vpd, "kind": [kind for kind, _ in keys], "key": [key for _, key in keys]}
    return {(row.kind, row.key) for row in await connection.execute(_KNOWN_ITEMS, values)}


async def save_item_results(
    connection: AsyncConnection, vpd: str, results: Sequence[tuple[HierarchyRow, HierarchyItem | None, str]]
) -> None:
    """Store each item's accepted state or refusal code, and requeue the jobs that depend on it."""
    if not results:
        return
    ordered = sorted(results, key=lambda result: (result[0].event.kind, result[0].event.key))
    await connection.execute(
        _SAVE_ITEMS,
        {
            "vpd": vpd,
            "kind": [row.event.kind for row, _, _ in ordered],
            "key": [row.event.key for row, _, _ in ordered],
            "revision": [row.event.revision for row, _, _ in ordered],
            "seen": [msgspec.json.encode(item).decode() if item else None for _, item, _ in ordered],
            "refused": [code for _, _, code in ordered],
        },
    )
    prefix = len(vpd) + 1
    await requeue_dependents(connection, vpd, [f"{row.event.kind}/{vpd}-{row.event.key}" for row, _, _ in ordered])
    accepted_keys = [
        item.idnumber[prefix:] for _, item, _ in ordered if item is not None and item.kind == "organisation"
    ]
    ended_keys = [row.event.key for row, _, _ in ordered if not row.event.active]
    if accepted_keys:
        await connection.execute(_REQUEUE_CHILDREN, {"vpd": vpd, "keys": accepted_keys})
    if ended_keys:
        await connection.execute(_REQUEUE_ORPHANS, {"vpd": vpd, "keys": ended_keys})


async def load_pending_people(connection: AsyncConnection, trust: TrustConfig) -> list[JobsRow]:
    """Return people with an account whose jobs may be out of date."""
    return [_to_jobs_row(trust, row) for row in await connection.execute(_PEOPLE, _build_params(trust))]


async def load_people(connection: AsyncConnection, trust: TrustConfig, people: Sequence[str]) -> list[JobsRow]:
    """Return these people's jobs, whether or not they have an account."""
    rows = await connection.execute(_BY_PERSON, {"vpd": trust.vpd, "people": people})
    return [_to_jobs_row(trust, row) for row in rows]


async def load_all_items(connection: AsyncConnection, vpd: str) -> list[HierarchyRow]:
    """Return all of a trust's hierarchy items."""
    return [_to_hierarchy_row(row) for row in await connection.execute(_ALL_ITEMS, {"vpd": vpd})]


def _build_params(trust: TrustConfig) -> dict[str, object]:
    return {"vpd": trust.vpd, "rows": trust.lms.rows, "is_planning": trust.is_planning}


def _to_hierarchy_row(row: Row[Any]) -> HierarchyRow:
    seen = msgspec.convert(row.seen, HierarchyItem | None)
    return HierarchyRow(msgspec.convert(row.said, HierarchyChanged), seen, row.refused)


def _to_jobs_row(trust: TrustConfig, row: Row[Any]) -> JobsRow:
    account, is_linked = msgspec.convert(row.seen, Account | None), row.matched == "linked"
    return JobsRow(
        row.person_id,
        row.revision,
        row.file_no,
        msgspec.convert(row.person, Person),
        account is not None and account.suspended,
        {
            key: msgspec.convert(job, UnverifiedJob if "is_unverified" in job else JobAssignment)
            for key, job in row.jobs.items()
        },
        row.jobs_refused,
        is_linked,
        "jobs" in list_lms_owned(trust, account, is_linked=is_linked),
        row.has_been_grouped,
    )


async def load_active_jobs(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, ManagerJobs]:
    """Return these people's accounts and the jobs that are in the LMS.

    Leavers are omitted because they cannot be managers, although their jobs stay in the LMS.
    """
    by_person: dict[str, ManagerJobs] = {}
    for row in await connection.execute(_ACTIVE_JOBS, {"vpd": vpd, "person_id": sorted(set(people))}):
        person = msgspec.convert(row.person, Person)
        if person.state == "employee" and not row.closed:
            desired = [f"{vpd}-{job.assignment_id}" for job in person.jobs]
            jobs = tuple(job for job in desired if job in row.jobs)
            by_person[row.person_id] = ManagerJobs(f"{vpd}-{person.person_id}", jobs)
    return by_person


async def find_other_holders(connection: AsyncConnection, vpd: str, jobs: Mapping[str, str]) -> list[JobHolder]:
    """Return the jobs (given as person ID by idnumber) that the LMS holds for someone else."""
    prefix = len(vpd) + 1
    holders: list[JobHolder] = []
    for row in await connection.execute(_HOLDERS, {"vpd": vpd, "jobs": sorted(jobs)}):
        person = msgspec.convert(row.person, Person)
        claimed = set() if person.same_as else {job.assignment_id for job in person.jobs}
        for key, job in msgspec.convert(row.jobs, dict[str, JobAssignment]).items():
            if jobs.get(key, row.person_id) != row.person_id:
                holders.append(JobHolder(row.person_id, job, row.file_no if key[prefix:] in claimed else None))
    return holders


async def record_released_jobs(connection: AsyncConnection, vpd: str, released: Sequence[JobHolder]) -> None:
    """Record that these jobs were removed from their former holders in the LMS."""
    for holder in sorted(released, key=lambda holder: (holder.person_id, holder.job.idnumber)):
        await connection.execute(_RELEASE_JOB, {"vpd": vpd, "person_id": holder.person_id, "job": holder.job.idnumber})


async def save_job_results(connection: AsyncConnection, vpd: str, results: Sequence[JobsResult]) -> None:
    """Store people's jobs as accepted, and requeue the people they manage if any changed."""
    ordered = sorted(results, key=lambda result: result.person_id)
    await connection.execute(
        _SAVE_JOBS,
        {
            "vpd": vpd,
            "person_id": [result.person_id for result in ordered],
            "revision": [result.revision for result in ordered],
            "jobs": [msgspec.json.encode(result.jobs).decode() for result in ordered],
            "refused": [result.refused for result in ordered],
            "refers_to": [msgspec.json.encode(result.refers_to).decode() for result in ordered],
            "done": [result.done for result in ordered],
        },
    )
    moved = {name for result in ordered for job in result.moved for name in (job.idnumber, f"manager/{job.account}")}
    if managers := [result.person_id for result in ordered if result.moved]:
        moved.update(await connection.scalars(_OTHER_MANAGER_NAMES, {"vpd": vpd, "person_id": managers}))
    await requeue_dependents(connection, vpd, sorted(moved))


async def requeue_dependents(connection: AsyncConnection, vpd: str, names: Sequence[str]) -> None:
    """Requeue the people whose jobs refer to any of these names.

    A name is a job's idnumber, ``manager/<account>``, ``organisation/<idnumber>`` or ``position/<idnumber>``.
    """
    if names:
        values: dict[str, Any] = {"vpd": vpd, "names": list(names)}
        await connection.execute(_REQUEUE_DEPENDENTS, values)


_ITEMS: Final = text(
    "SELECT h.said, h.seen, h.refused FROM outbound.hierarchy h "
    f"WHERE h.vpd = :vpd AND h.dirty AND {FILE_BARRIER.format(row='h')} "
    f"AND {build_trust_condition('accounts', ':vpd')} "
    "ORDER BY h.kind, h.key LIMIT :rows"
)

_KNOWN_ITEMS: Final = text(
    "SELECT h.kind, h.key FROM outbound.hierarchy h JOIN unnest(CAST(:kind AS text[]), CAST(:key AS text[])) "
    "AS t(kind, key) USING (kind, key) WHERE h.vpd = :vpd AND h.seen IS NOT NULL "
    "AND COALESCE(CAST(h.said->>'active' AS boolean), true)"
)

_REQUEUE_ORPHANS: Final = text(
    "UPDATE outbound.hierarchy h SET dirty = true WHERE h.vpd = :vpd AND h.kind = 'organisation' "
    "AND h.said->>'parent' = ANY(CAST(:keys AS text[])) AND h.seen->>'parent' <> ''"
)

_SAVE_ITEMS: Final = text(
    "UPDATE outbound.hierarchy h SET seen = COALESCE(CAST(t.seen AS jsonb), h.seen), "
    "refused = CASE WHEN h.revision = t.revision THEN t.refused ELSE h.refused END, "
    "dirty = h.dirty AND h.revision <> t.revision "
    "FROM unnest(CAST(:kind AS text[]), CAST(:key AS text[]), CAST(:revision AS bigint[]), CAST(:seen AS text[]), "
    "CAST(:refused AS text[])) AS t(kind, key, revision, seen, refused) "
    "WHERE h.vpd = :vpd AND (h.kind, h.key) = (t.kind, t.key)"
)

_REQUEUE_CHILDREN: Final = text(
    "UPDATE outbound.hierarchy h SET dirty = true WHERE h.vpd = :vpd AND h.kind = 'organisation' "
    "AND h.said->>'parent' = ANY(CAST(:keys AS text[])) AND h.seen->>'parent' = ''"
)

_SELECT_PEOPLE: Final = (
    "SELECT a.person_id, a.revision, a.file_no, a.person, a.seen, a.matched, a.jobs, a.jobs_refused, "
    "a.own_person IS NOT NULL AS has_been_grouped FROM outbound.accounts a WHERE a.vpd = :vpd"
)

_PEOPLE: Final = text(
    f"{_SELECT_PEOPLE} AND a.jobs_dirty AND a.seen IS NOT NULL AND {ACCOUNT_BARRIER} "
    f"AND {build_write_condition('accounts', 'a')} ORDER BY a.person_id LIMIT :rows"
)

_BY_PERSON: Final = text(f"{_SELECT_PEOPLE} AND a.person_id = ANY(CAST(:people AS text[])) ORDER BY a.person_id")

_ALL_ITEMS: Final = text("SELECT said, seen, refused FROM outbound.hierarchy WHERE vpd = :vpd ORDER BY kind, key")

_ACTIVE_JOBS: Final = text(
    "SELECT m.person_id, a.person, COALESCE(CAST(a.seen->>'suspended' AS boolean), true) AS closed, "
    "ARRAY(SELECT jsonb_object_keys(a.jobs)) AS jobs FROM outbound.accounts m CROSS JOIN LATERAL ("
    "SELECT * FROM outbound.accounts a WHERE a.vpd = m.vpd "
    "AND a.person_id = COALESCE(NULLIF(m.person->>'same_as', ''), m.person_id) LIMIT 1) a "
    "WHERE m.vpd = :vpd AND m.person_id = ANY(CAST(:person_id AS text[]))"
)

_OTHER_MANAGER_NAMES: Final = text(
    "SELECT 'manager/' || unnest(related) FROM outbound.accounts "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:person_id AS text[]))"
)

_HOLDERS: Final = text(
    "SELECT a.person_id, a.file_no, a.person, a.jobs FROM outbound.accounts a "
    "WHERE a.vpd = :vpd AND a.jobs ?| CAST(:jobs AS text[])"
)

_RELEASE_JOB: Final = text(
    "UPDATE outbound.accounts SET jobs = jobs - CAST(:job AS text), jobs_dirty = true "
    "WHERE vpd = :vpd AND person_id = :person_id"
)

_SAVE_JOBS: Final = text(
    "UPDATE outbound.accounts a SET jobs = CAST(t.jobs AS jsonb), "
    "refers_to = ARRAY(SELECT jsonb_array_elements_text(CAST(t.refers_to AS jsonb))), "
    "jobs_refused = CASE WHEN a.revision = t.revision THEN t.refused ELSE a.jobs_refused END, "
    "jobs_dirty = a.jobs_dirty AND NOT (a.revision = t.revision AND t.done) "
    "FROM unnest(CAST(:person_id AS text[]), CAST(:revision AS bigint[]), CAST(:jobs AS text[]), "
    "CAST(:refused AS text[]), CAST(:refers_to AS text[]), CAST(:done AS boolean[])) "
    "AS t(person_id, revision, jobs, refused, refers_to, done) WHERE a.vpd = :vpd AND a.person_id = t.person_id"
)

_REQUEUE_DEPENDENTS: Final = text(
    "UPDATE outbound.accounts a SET jobs_dirty = true "
    "WHERE a.vpd = :vpd AND a.refers_to <> '{}' AND a.refers_to && CAST(:names AS text[])"
)
