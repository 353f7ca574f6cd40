"""Queries for hierarchy items and job assignments that differ from their desired state."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import date
from typing import Any, Final

import msgspec
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.drift import Drift
from services.outbound.model.holds import HoldKind
from services.outbound.model.jobs import (
    MANAGER_CIRCLE,
    HierarchyRow,
    JobHolder,
    JobMove,
    JobReferences,
    JobsResult,
    JobsRow,
    ManagerJobs,
    UnverifiedJob,
)
from services.outbound.model.keys import make_idnumber
from services.outbound.rules.accounts.ownership import list_lms_owned
from services.outbound.rules.jobs.job_changes import list_new_managers
from services.outbound.rules.jobs.job_moves import list_claims, list_moves
from services.outbound.rules.jobs.manager_circles import find_obstacles
from services.outbound.rules.unknown_values import forget_hierarchies
from services.outbound.store.accounts import account_store, line_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.conditions import (
    ACCOUNT_BARRIER,
    FILE_BARRIER,
    build_held_updates,
    build_kept_edits,
    build_trust_condition,
    build_write_condition,
)
from services.outbound.store.holds import suspension_store
from shared.config import TrustConfig
from shared.db.bulk import build_unnest, execute_bulk, to_json
from shared.events import HierarchyChanged, Person
from shared.lms.writer_port import Account, HierarchyItem, JobAssignment


async def load_pending_items(connection: AsyncConnection, trust: TrustConfig) -> list[HierarchyRow]:
    """Return hierarchy items that may be out of date, organisations first."""
    return [_to_hierarchy_row(row) for row in await connection.execute(_ITEMS, _build_params(trust))]


async def find_existing_items(
    connection: AsyncConnection, vpd: str, names: Collection[str], *, is_forecast: bool = False
) -> set[str]:
    """Return those of these items, each ``<kind>/<idnumber>``, that exist in ESR and in the LMS."""
    keys = [name.partition(f"/{vpd}-")[::2] for name in sorted(names)]
    rows = await execute_bulk(connection, _KNOWN_ITEMS, ("kind", "key"), keys, vpd=vpd, is_forecast=is_forecast)
    return {row[0] for row in rows}


async def load_references(
    connection: AsyncConnection,
    trust: TrustConfig,
    rows: Sequence[JobsRow],
    desired: Mapping[str, Mapping[str, JobAssignment]],
    today: date,
    *,
    is_forecast: bool = False,
) -> JobReferences:
    """Return what these people's jobs can refer to now or, with ``is_forecast``, once pending changes have been made.

    Leavers cannot be managers, although their jobs stay in the LMS, unless their suspension is on hold.
    """
    vpd = trust.vpd
    jobs: list[JobAssignment] = []
    for row in rows:
        jobs += [*row.jobs.values(), *desired[row.person_id].values()]
    names = {f"organisation/{job.organisation}" for job in jobs if job.organisation}
    names |= {f"position/{job.position}" for job in jobs if job.position}
    items = await find_existing_items(connection, vpd, names, is_forecast=is_forecast)
    manager_ids = {job.manager.removeprefix(f"{vpd}-") for job in jobs if job.manager}
    people = manager_ids | {row.person_id for row in rows}
    if is_forecast:
        trust = trust.model_copy(update={"mode": "live"})
    suspensions = await suspension_store.load_unreleased(connection, trust, today, people)
    held_leavers = {person_id: change for person_id, change in suspensions.items() if change.state != "new"}
    managers = await _load_managers(connection, vpd, manager_ids, held_leavers, is_forecast=is_forecast)
    references = JobReferences(items, managers, held_leavers)
    changing = list_new_managers(rows, desired, references)
    if not changing:
        return references
    lines = await line_store.load_lines(connection, vpd, {job.manager.removeprefix(f"{vpd}-") for job in changing})
    obstacles = find_obstacles({job.idnumber: job.manager_job for job in changing}, lines)
    if is_forecast:
        obstacles = {key: obstacle for key, obstacle in obstacles.items() if obstacle.is_in_esr}
    return replace(references, obstacles=obstacles)


async def _load_managers(
    connection: AsyncConnection, vpd: str, people: Collection[str], held_leavers: Collection[str], *, is_forecast: bool
) -> dict[str, ManagerJobs]:
    if not people:
        return {}
    managers = {}
    params = {"vpd": vpd, "people": sorted(people), "held": sorted(held_leavers), "is_forecast": is_forecast}
    for row in await connection.execute(_MANAGERS, params):
        desired = [make_idnumber(vpd, key) for key in row.assignments]
        written = tuple(key for key in desired if key in row.jobs or row.is_forecast)
        if row.has_left:
            written = tuple(row.jobs)
        managers[make_idnumber(vpd, row.person_id)] = ManagerJobs(
            make_idnumber(vpd, row.holder_id), written, row.has_left
        )
    return managers


async def requeue_with_teams(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> None:
    """Decide these people's jobs again, and those of the people whom they manage."""
    await account_store.apply(connection, vpd, Transition.REQUEUE_JOBS, people)
    names = [f"manager/{make_idnumber(vpd, person_id)}" for person_id in people]
    names += await connection.scalars(_JOB_NAMES, {"vpd": vpd, "people": people})
    names += await connection.scalars(_OTHER_MANAGER_NAMES, {"vpd": vpd, "person_id": people})
    await account_store.requeue_dependents(connection, vpd, names)


async def save_item_results(
    connection: AsyncConnection, vpd: str, results: Sequence[tuple[HierarchyRow, HierarchyItem | None, str]]
) -> None:
    """Store each item's accepted state or refusal code, and requeue the jobs that depend on it."""
    ordered = sorted(((row.event, item, code) for row, item, code in results), key=lambda r: (r[0].kind, r[0].key))
    rows = [(event.kind, event.key, item and to_json(item), code, event.revision) for event, item, code in ordered]
    await execute_bulk(connection, _SAVE_ITEMS, ("kind", "key", "seen", "refused", "revision"), rows, vpd=vpd)
    await account_store.requeue_dependents(connection, vpd, [f"{kind}/{vpd}-{key}" for kind, key, *_ in rows])
    accepted = [item.idnumber[len(vpd) + 1 :] for _, item, _ in ordered if item and item.kind == "organisation"]
    if accepted:
        await connection.execute(_REQUEUE_CHILDREN, {"vpd": vpd, "keys": accepted})
    ended = [event.key for event, _, _ in ordered if not event.active]
    if ended:
        await connection.execute(_REQUEUE_ORPHANS, {"vpd": vpd, "keys": ended})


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
    account = msgspec.convert(row.seen, Account | None)
    is_linked = row.matched == "linked"
    lms_owned = list_lms_owned(trust, account, is_linked=is_linked)
    return JobsRow(
        person_id=row.person_id,
        revision=row.revision,
        file_no=row.file_no,
        person=msgspec.convert(row.person, Person),
        closed=account is not None and account.suspended,
        jobs={key: _to_job(trust, job) for key, job in row.jobs.items()},
        refused=row.jobs_refused,
        is_linked=is_linked,
        is_lms_owned="jobs" in lms_owned,
        has_been_grouped=row.has_been_grouped,
        drift=msgspec.convert(row.drift, list[Drift]),
        held_updates=row.held_updates,
        rejected_updates=row.rejected_updates,
        was_in_circle=row.was_in_circle,
        is_planning=trust.is_planning,
        reviewed_until=row.reviewed_until,
        is_suspended_on_leaving=trust.accounts.suspend_on_termination and "suspended" not in lms_owned,
    )


def _to_job(trust: TrustConfig, stored: Mapping[str, Any]) -> JobAssignment:
    job: JobAssignment = msgspec.convert(stored, UnverifiedJob if "is_unverified" in stored else JobAssignment)
    return job if trust.accounts.hierarchies else forget_hierarchies(job)


async def count_teams(connection: AsyncConnection, vpd: str, keys: Sequence[str]) -> dict[str, int]:
    """Return how many written jobs of open accounts report to each of these jobs."""
    rows = await connection.execute(_TEAMS, {"vpd": vpd, "keys": keys})
    return {row.manager_job: row.size for row in rows}


async def load_moves(connection: AsyncConnection, trust: TrustConfig, claimants: Sequence[JobsRow]) -> list[JobMove]:
    """Return the jobs that these people should have, and that the LMS holds for someone else."""
    claims = list_claims(trust, claimants)
    if not claims:
        return []
    holders = []
    for row in await connection.execute(_HOLDERS, {"vpd": trust.vpd, "jobs": sorted(claims)}):
        person = msgspec.convert(row.person, Person)
        own_keys = {make_idnumber(trust.vpd, job.assignment_id) for job in person.jobs}
        for key in sorted(row.jobs.keys() & claims.keys()):
            is_claimed = key in own_keys and not person.same_as
            holders.append(JobHolder(row.person_id, key, row.file_no if is_claimed else None))
    return list_moves(claims, holders)


async def load_all_moves(
    connection: AsyncConnection, trust: TrustConfig, *, is_forecast: bool = False
) -> list[JobMove]:
    """Return the moves to everyone whose jobs may be written now or, with ``is_forecast``, at all."""
    params = {"vpd": trust.vpd, "is_planning": trust.is_planning, "is_forecast": is_forecast}
    people = list(await connection.scalars(_CLAIMANTS, params))
    if not people:
        return []
    return await load_moves(connection, trust, await load_people(connection, trust, people))


async def save_job_results(connection: AsyncConnection, vpd: str, results: Sequence[JobsResult]) -> None:
    """Store people's jobs as accepted, and requeue the people they manage if any changed."""
    values = {item.person_id: replace(item, moved=()) for item in results}
    await account_store.apply(connection, vpd, Transition.SAVE_JOBS, values)
    moved = {name for result in results for job in result.moved for name in (job.idnumber, f"manager/{job.account}")}
    if any(result.has_left_circle for result in results):  # without a manager before or after, nothing has moved
        moved.add(MANAGER_CIRCLE)
    managers = [result.person_id for result in results if result.moved]
    if managers:
        moved.update(await connection.scalars(_OTHER_MANAGER_NAMES, {"vpd": vpd, "person_id": managers}))
    await account_store.requeue_dependents(connection, vpd, sorted(moved))


async def resend_hierarchy(connection: AsyncConnection, vpd: str) -> None:
    """Send all organisations and positions again."""
    await connection.execute(_RESEND_HIERARCHY, {"vpd": vpd})


_ITEMS: Final = text(
    "SELECT h.said, h.seen, h.refused FROM outbound.hierarchy h "
    f"WHERE h.vpd = :vpd AND h.dirty AND {FILE_BARRIER.format(row='h')} "
    f"AND {build_trust_condition('accounts', ':vpd')} "
    "ORDER BY h.kind, h.key LIMIT :rows"
)

_SAVE_ITEMS: Final = text(f"""
UPDATE outbound.hierarchy h SET seen = COALESCE(CAST(t.seen AS jsonb), h.seen),
    refused = CASE WHEN h.revision = t.revision THEN t.refused ELSE h.refused END,
    dirty = h.dirty AND h.revision <> t.revision
FROM {build_unnest("kind", "key", "seen", "refused", revision="bigint")}
WHERE h.vpd = :vpd AND (h.kind, h.key) = (t.kind, t.key)
""")

_REQUEUE_BY_PARENT: Final = (
    "UPDATE outbound.hierarchy h SET dirty = true WHERE h.vpd = :vpd AND h.kind = 'organisation' "
    "AND h.said->>'parent' = ANY(CAST(:keys AS text[]))"
)
_REQUEUE_CHILDREN: Final = text(f"{_REQUEUE_BY_PARENT} AND h.seen->>'parent' = ''")
_REQUEUE_ORPHANS: Final = text(f"{_REQUEUE_BY_PARENT} AND h.seen->>'parent' <> ''")

_SELECT_PEOPLE: Final = (
    "SELECT a.person_id, a.revision, a.file_no, a.person, a.seen, a.matched, a.jobs, a.jobs_refused, "
    f"a.own_person IS NOT NULL AS has_been_grouped, {build_kept_edits('job')} AS drift, "
    f"{build_held_updates(HoldKind.JOB_UPDATES)} AS held_updates, a.reviewed_until, "
    f"{build_held_updates(HoldKind.JOB_UPDATES, only_rejected=True)} AS rejected_updates, "
    f"'{MANAGER_CIRCLE}' = ANY(a.refers_to) AS was_in_circle "
    "FROM outbound.accounts a WHERE a.vpd = :vpd"
)

_PEOPLE: Final = text(
    f"{_SELECT_PEOPLE} AND a.jobs_dirty AND a.seen IS NOT NULL AND {ACCOUNT_BARRIER} "
    f"AND {build_write_condition('accounts', 'a')} ORDER BY a.person_id LIMIT :rows"
)

_BY_PERSON: Final = text(f"{_SELECT_PEOPLE} AND a.person_id = ANY(CAST(:people AS text[])) ORDER BY a.person_id")

_ALL_ITEMS: Final = text("SELECT said, seen, refused FROM outbound.hierarchy WHERE vpd = :vpd ORDER BY kind, key")

_JOB_NAMES: Final = text(
    "SELECT jsonb_object_keys(jobs) FROM outbound.accounts "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"
)

_OTHER_MANAGER_NAMES: Final = text(
    "SELECT 'manager/' || unnest(related) FROM outbound.accounts "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:person_id AS text[]))"
)

_HOLDERS: Final = text(
    "SELECT a.person_id, a.file_no, a.person, a.jobs FROM outbound.accounts a "
    "WHERE a.vpd = :vpd AND a.jobs ?| CAST(:jobs AS text[])"
)

_CLAIMANTS: Final = text(f"""
SELECT DISTINCT a.person_id FROM outbound.accounts a
CROSS JOIN LATERAL (
    SELECT a.vpd || '-' || (job->>'assignment_id') AS key FROM jsonb_array_elements(a.person->'jobs') job) claim
WHERE a.vpd = :vpd AND NOT a.jobs ? claim.key
    AND (claim.key IN (SELECT jsonb_object_keys(jobs) FROM outbound.accounts WHERE vpd = :vpd)) IS TRUE
    AND (:is_forecast OR a.seen IS NOT NULL AND {build_write_condition("accounts", "a")}
        AND (a.jobs_dirty AND {ACCOUNT_BARRIER} OR claim.key = ANY(a.refers_to)))
""")

_KNOWN_ITEMS: Final = text(f"""
SELECT h.kind || '/' || h.vpd || '-' || h.key FROM outbound.hierarchy h
JOIN {build_unnest("kind", "key")} USING (kind, key)
WHERE h.vpd = :vpd AND (h.seen IS NOT NULL OR :is_forecast AND h.dirty AND h.said->>'name' <> '')
    AND COALESCE(CAST(h.said->>'active' AS boolean), true)
""")
_MANAGERS: Final = text("""
SELECT m.person_id, a.person_id AS holder_id, ARRAY(SELECT jsonb_object_keys(a.jobs)) AS jobs,
    ARRAY(SELECT job->>'assignment_id' FROM jsonb_array_elements(a.person->'jobs') job) AS assignments,
    :is_forecast AND a.jobs_dirty AS is_forecast, a.person->>'state' <> 'employee' AS has_left
FROM outbound.accounts m
CROSS JOIN LATERAL (SELECT COALESCE(NULLIF(m.person->>'same_as', ''), m.person_id) AS person_id OFFSET 0) holder
CROSS JOIN LATERAL (SELECT * FROM outbound.accounts a WHERE (a.vpd, a.person_id) = (m.vpd, holder.person_id) LIMIT 1) a
WHERE m.vpd = :vpd AND m.person_id = ANY(CAST(:people AS text[]))
    AND (a.person->>'state' = 'employee' OR a.person_id = ANY(CAST(:held AS text[])))
    AND (NOT CAST(a.seen->>'suspended' AS boolean)
        OR :is_forecast AND a.dirty AND a.matched IN ('new', 'own', 'linked'))
""")

_RESEND_HIERARCHY: Final = text("""
UPDATE outbound.hierarchy SET dirty = true, seen = seen || '{"full_name": "", "parent": ""}'
WHERE vpd = :vpd AND seen IS NOT NULL
""")
"""Without a name an item differs, and without a parent it is sent again once its parent has been."""

_TEAMS: Final = text("""
SELECT j.value->>'manager_job' AS manager_job, count(*) AS size FROM outbound.accounts a, jsonb_each(a.jobs) j
WHERE a.vpd = :vpd AND a.seen->>'suspended' IS DISTINCT FROM 'true'
    AND j.value->>'manager_job' = ANY(CAST(:keys AS text[])) GROUP BY 1
""")
