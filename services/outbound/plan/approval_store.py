"""Queries for the approved stages, their progress, and the organisations that an approval covers."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import date, datetime
from typing import Final

from sqlalchemy import select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.pending import UNRELEASED_SUSPENSION
from services.outbound.learning.pending import IS_DUE
from services.outbound.plan.schema import STAGES
from services.outbound.plan.stages import Stage, build_stage_condition
from services.outbound.schema import COMPLETION_CASES, REFUSED_LEARNING
from services.outbound.to_esr.stage_store import MAY_BE_SENT
from shared.config import TrustConfig
from shared.errors import DecisionError

Scope = frozenset[str] | None
"""Organisation IDs, or None for everyone."""


@dataclass(frozen=True, slots=True)
class StoredStage:
    """A stage that is approved or being rolled back."""

    state: str
    scope: Scope

    def covers(self, scope: Scope) -> bool:
        """Whether the stage is approved for all of ``scope``."""
        return self.state == "approved" and (self.scope is None or (scope is not None and scope <= self.scope))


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


async def resolve_scope(connection: AsyncConnection, vpd: str, organisation: str) -> Scope:
    """Return an organisation and those beneath it, or None for an empty ID. Raises DecisionError if it is unknown."""
    if not organisation:
        return None
    params = {"vpd": vpd, "organisation": organisation}
    if not await connection.scalar(_IS_KNOWN, params):
        raise DecisionError("ESR has sent no organisation with this ID. Use an ID from the plan's items")
    return frozenset(await connection.scalars(_SUBTREE, params))


async def count_progress(
    connection: AsyncConnection, trust: TrustConfig, stage: Stage, day: date, *, suspensions_held: bool
) -> tuple[int, int]:
    """Count an approved stage's records that are still to be written, and those that were refused.

    Records that wait for an operator's decision are in neither count.
    """
    syncs_jobs = trust.lms.jobs_driver is not None and bool(trust.accounts.hierarchies)
    params = {"vpd": trust.vpd, "is_planning": True, "day": day, "held": suspensions_held, "jobs": syncs_jobs}
    remaining, refused = (await connection.execute(_PROGRESS[stage], params)).one()
    return remaining, refused


async def count_to_restore(connection: AsyncConnection, vpd: str, stage: Stage) -> int:
    """Count the records that a stage's rollback has not restored yet."""
    return int(await connection.scalar(_TO_RESTORE, {"vpd": vpd, "stage": stage}) or 0)


_IS_KNOWN: Final = text("""
SELECT EXISTS (SELECT FROM outbound.hierarchy WHERE (vpd, kind, key) = (:vpd, 'organisation', :organisation))
    OR EXISTS (SELECT FROM outbound.accounts WHERE vpd = :vpd AND person->>'organisation_id' = :organisation)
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
        AND (a.dirty OR CAST(:jobs AS boolean) AND a.jobs_dirty AND a.seen IS NOT NULL)
        AND NOT (CAST(:held AS boolean) AND COALESCE({UNRELEASED_SUSPENSION.format(row="a")}, false))),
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
SELECT count(*) FILTER (WHERE c.look_on <= :day AND c.state = 'waiting'), count(*) FILTER (WHERE {COMPLETION_CASES})
FROM outbound.completions c WHERE c.vpd = :vpd AND {MAY_BE_SENT}
"""),
}
