"""Queries for the approved stages: whom they cover, their progress and rollback, and what a plan cannot know yet."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from datetime import date, datetime
from typing import TYPE_CHECKING, Final

import msgspec
from sqlalchemy import Row, select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.changes import ReplacedBy
from services.outbound.model.plans import PlanGaps, Scope, Stage, StoredStage
from services.outbound.store.conditions import (
    ACCOUNT_BARRIER,
    FILE_BARRIER,
    IS_AWAITING_HISTORY,
    IS_DUE,
    LACKS_HISTORY,
    build_stage_condition,
)
from services.outbound.store.schema import REFUSED_LEARNING, STAGES
from services.outbound.store.states import IS_CASE
from services.outbound.store.to_esr.completion_store import MAY_BE_SENT
from shared.config import TrustConfig
from shared.contracts.staff.post_gaps import describe_missing
from shared.errors import DecisionError
from shared.lms.files.plausible import FIRST_PLAUSIBLE_DAY
from shared.lms.writer_port import ObservedTraining

if TYPE_CHECKING:
    from shared.contracts.lms.plan import Organisation


async def load_stages(connection: AsyncConnection, vpd: str) -> dict[Stage, StoredStage]:
    """Return the stages that are approved or being rolled back."""
    return {
        row.stage: StoredStage(row.state, None if row.organisations is None else frozenset(row.organisations))
        for row in await connection.execute(select(STAGES).where(STAGES.c.vpd == vpd))
    }


async def save_stage(
    connection: AsyncConnection, vpd: str, stage: Stage, state: str, scope: Collection[str] | None, now: datetime
) -> None:
    """Store a stage's state and scope."""
    values = {"state": state, "organisations": None if scope is None else sorted(scope), "changed_at": now}
    row = insert(STAGES).values(vpd=vpd, stage=stage, **values)
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd", "stage"], set_=values))


async def list_organisations(connection: AsyncConnection, vpd: str) -> list[Organisation]:
    """Return the organisations that ESR has described or that someone works in, by name."""
    from shared.contracts.lms.plan import Organisation  # noqa: PLC0415

    return [Organisation(**row) for row in (await connection.execute(_ORGANISATIONS, {"vpd": vpd})).mappings()]


async def resolve_organisation(connection: AsyncConnection, vpd: str, organisation: str) -> str:
    """Return the ID of the organisation with this ID or name. Raises DecisionError unless there is exactly one."""
    if not organisation or await connection.scalar(_IS_KNOWN, {"vpd": vpd, "organisation": organisation}):
        return organisation
    wanted = organisation.casefold().split()
    known = await list_organisations(connection, vpd)
    if not known:
        raise DecisionError(describe_missing(["organisations"]))
    # ESR begins an organisation's name with the trust's number, which nobody says.
    found = [item.id for item in known if item.name.casefold().split() in (wanted, [vpd, *wanted])]
    if not found:
        raise DecisionError("ESR has sent no organisation with this ID or name. 'esrbridge go-live wards' lists them")
    if len(found) > 1:
        raise DecisionError(f"several organisations have this name. Use one of their IDs: {', '.join(sorted(found))}")
    return found[0]


async def resolve_scope(connection: AsyncConnection, vpd: str, organisation: str) -> Scope:
    """Return an organisation and those beneath it, or None for an empty ID. Raises DecisionError if it is unknown."""
    if not organisation:
        return None
    params = {"vpd": vpd, "organisation": await resolve_organisation(connection, vpd, organisation)}
    return frozenset(await connection.scalars(_SUBTREE, params))


async def count_progress(connection: AsyncConnection, trust: TrustConfig, stage: Stage, day: date) -> tuple[int, int]:
    """Count an approved stage's records that are still to be written, and those that were refused.

    Records that wait for an operator's decision are in neither count.
    """
    syncs_jobs = trust.lms.jobs_driver is not None and bool(trust.accounts.hierarchies)
    params = {"vpd": trust.vpd, "is_planning": True, "day": day, "jobs": syncs_jobs}
    remaining, refused = (await connection.execute(_PROGRESS[stage], params)).one()
    return remaining, refused


async def count_to_restore(connection: AsyncConnection, vpd: str, stage: Stage) -> int:
    """Count the records that a stage's rollback has not restored yet."""
    return int(await connection.scalar(_TO_RESTORE, {"vpd": vpd, "stage": stage}) or 0)


async def list_rollbacks(connection: AsyncConnection, vpd: str) -> list[ReplacedBy]:
    """Return the stages that are being rolled back in the LMS, training first."""
    started = {name for name, stage in (await load_stages(connection, vpd)).items() if stage.state == "rolling-back"}
    return [stage for stage in _LMS_STAGES if stage in started]


async def finish_rollback(connection: AsyncConnection, vpd: str, stage: ReplacedBy) -> None:
    """Remove a stage's approval."""
    query = STAGES.delete().where(STAGES.c.vpd == vpd, STAGES.c.stage == stage, STAGES.c.state == "rolling-back")
    await connection.execute(query)


async def find_gaps(
    connection: AsyncConnection, vpd: str, now: datetime, *, can_link: bool, can_withdraw: bool
) -> PlanGaps:
    """Count the people about whom the bridge does not know everything yet."""
    counts = (await connection.execute(_GAPS, {"vpd": vpd, "now": now})).one()._asdict()
    linked = counts.pop("linked")
    return PlanGaps(**counts, unreadable_history=0 if can_link else linked, can_withdraw_training=can_withdraw)


async def list_only_linked(connection: AsyncConnection, vpd: str) -> list[str]:
    """Return the people who are linked to an account that the bridge has not written to."""
    return list(await connection.scalars(_LINKED, {"vpd": vpd}))


async def list_doubtful_dates(
    connection: AsyncConnection, vpd: str, today: date
) -> list[tuple[str, str, ObservedTraining]]:
    """Return the observed completions whose dates may be impossible, each with its person and organisation."""
    params = {"vpd": vpd, "first": FIRST_PLAUSIBLE_DAY.isoformat(), "today": today.isoformat()}
    return [
        (person_id, organisation, msgspec.convert(record, ObservedTraining))
        for person_id, organisation, record in await connection.execute(_DOUBTFUL_DATES, params)
    ]


async def list_matched_people(
    connection: AsyncConnection, vpd: str, after: str, limit: int
) -> Sequence[Row[str, str, str]]:
    """Return the ID, organisation and name of the next people with a question, or a link that is not written to."""
    return (await connection.execute(_PEOPLE, {"vpd": vpd, "after": after, "rows": limit})).all()


async def list_suspected_duplicates(connection: AsyncConnection, vpd: str) -> Sequence[Row[str, str, str]]:
    """Return the ID, organisation and other record of each person whose account waits for that question."""
    return (await connection.execute(_SUSPECTED_DUPLICATES, {"vpd": vpd})).all()


_LMS_STAGES: Final[tuple[ReplacedBy, ...]] = ("training", "accounts")

_IS_KNOWN: Final = text("""
SELECT EXISTS (SELECT FROM outbound.hierarchy WHERE (vpd, kind, key) = (:vpd, 'organisation', :organisation))
    OR EXISTS (SELECT FROM outbound.accounts WHERE vpd = :vpd AND person->>'organisation_id' = :organisation)
""")

_ORGANISATIONS: Final = text("""
SELECT COALESCE(h.key, p.key) AS id, COALESCE(NULLIF(h.said->>'name', ''), p.name, h.key, p.key) AS name
FROM (SELECT key, said FROM outbound.hierarchy WHERE vpd = :vpd AND kind = 'organisation') h FULL JOIN (
    SELECT person->>'organisation_id' AS key, min(person->>'organisation_name') AS name
    FROM outbound.accounts WHERE vpd = :vpd AND person->>'organisation_id' <> '' GROUP BY 1) p ON p.key = h.key
ORDER BY 2, 1
""")

_SUBTREE: Final = text("""
WITH RECURSIVE subtree(key) AS (SELECT CAST(:organisation AS text) UNION
    SELECT h.key FROM outbound.hierarchy h JOIN subtree s ON h.said->>'parent' = s.key
    WHERE h.vpd = :vpd AND h.kind = 'organisation')
SELECT key FROM subtree
""")

_TO_RESTORE: Final = text("SELECT count(*) FROM outbound.earlier_values WHERE vpd = :vpd AND cause = :stage")

_PROGRESS: Final = {
    "accounts": text(f"""
SELECT count(*) FILTER (WHERE a.matched <> 'asked'
        AND (a.dirty OR CAST(:jobs AS boolean) AND a.jobs_dirty AND a.seen IS NOT NULL)),
    count(*) FILTER (WHERE a.refused <> '' OR a.jobs_refused <> '')
FROM outbound.accounts a WHERE a.vpd = :vpd AND {build_stage_condition("accounts", "a")}
"""),
    "training": text(f"""
SELECT count(*) FILTER (WHERE {IS_DUE.format(day="to_char(CAST(:day AS date), 'YYYY-MM-DD')")}),
    count(*) FILTER (WHERE {REFUSED_LEARNING})
FROM outbound.deliveries d WHERE d.vpd = :vpd AND d.person_id IN (
    SELECT o.person_id FROM outbound.accounts o
    WHERE o.vpd = :vpd AND o.seen IS NOT NULL AND COALESCE(o.person->>'same_as', '') = ''
        AND {build_stage_condition("training", "o")})
"""),
    "completions": text(f"""
SELECT count(*) FILTER (WHERE c.look_on <= :day AND c.state = 'waiting'), count(*) FILTER (WHERE {IS_CASE})
FROM outbound.completions c WHERE c.vpd = :vpd AND {MAY_BE_SENT}
"""),
}


_IS_ONLY_LINKED: Final = "a.matched = 'linked' AND a.seen IS NULL"

_LINKED: Final = text(
    f"SELECT a.person_id FROM outbound.accounts a WHERE a.vpd = :vpd AND {_IS_ONLY_LINKED} ORDER BY 1"
)

_DOUBTFUL_DATES: Final = text("""
SELECT o.person_id, COALESCE(a.person->>'organisation_id', '') AS organisation_id, record
FROM outbound.observed_training o JOIN outbound.accounts a USING (vpd, person_id),
    jsonb_array_elements(o.records) record
WHERE o.vpd = :vpd AND record @> '{"kind": "certification", "is_removed": false}'
    AND (record->>'completed_on' NOT BETWEEN :first AND :today
        OR NULLIF(record->>'expires_on', '') < record->>'completed_on')
ORDER BY o.person_id, record->>'reference', record->>'completed_on'
""")

_GAPS: Final = text(f"""
SELECT count(*) FILTER (WHERE NOT {ACCOUNT_BARRIER} OR a.person_id IN (
        SELECT d.person_id FROM outbound.deliveries d WHERE d.vpd = :vpd AND NOT {FILE_BARRIER.format(row="d")}))
        AS awaiting_files,
    count(*) FILTER (WHERE {IS_AWAITING_HISTORY.format(row="a")}) AS awaiting_history,
    count(*) FILTER (WHERE {_IS_ONLY_LINKED} AND a.awaited_until <= :now AND {LACKS_HISTORY.format(row="a")})
        AS overdue_history,
    count(*) FILTER (WHERE {_IS_ONLY_LINKED}) AS linked,
    count(*) = 0 AS has_nobody,
    EXISTS (SELECT FROM outbound.stages WHERE (vpd, stage, state) = (:vpd, 'completions', 'rolling-back'))
        AS is_withdrawing,
    (SELECT bool_and(kind = 'evidence') FROM outbound.deliveries WHERE vpd = :vpd) IS TRUE AS has_only_evidence
FROM outbound.accounts a WHERE a.vpd = :vpd
""")
"""``linked`` counts the accounts that a site without links cannot find by their key yet."""

_SUSPECTED_DUPLICATES: Final = text("""
SELECT person_id, COALESCE(person->>'organisation_id', '') AS organisation_id, person->>'same_as' AS same_as
FROM outbound.accounts
WHERE vpd = :vpd AND seen IS NULL AND person->>'same_as' <> '' AND holder IN ('', vpd || '-' || person_id)
    AND person->>'state' IN ('applicant', 'employee', 'non_staff')
ORDER BY person_id
""")

_PEOPLE: Final = text("""
SELECT a.person_id, COALESCE(a.person->>'organisation_id', '') AS organisation_id,
    concat_ws(' ', a.person->>'first_name', a.person->>'last_name') AS name
FROM outbound.matches m JOIN outbound.accounts a USING (vpd, person_id)
WHERE m.vpd = :vpd AND m.person_id > :after AND (m.state = 'asked' OR m.state = 'linked' AND a.seen IS NULL)
    AND a.handover IS NULL
ORDER BY m.person_id LIMIT :rows
""")
