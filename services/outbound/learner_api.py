"""HTTP API for the help desk: one person's account, and how far their training has come on its way to each system."""

from collections.abc import Sequence
from typing import Any, Final

from fastapi import APIRouter
from sqlalchemy import Row, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.plan.stages import build_stage_condition
from services.outbound.schema import DELIVERIES, DIFFERENCES, SITES
from shared.common.json_types import Json
from shared.config import BridgeConfig
from shared.contracts import training_record as contract
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle

_STAGES: Final = ("accounts", "training", "completions")

_ACCOUNTS: Final = text(f"""
SELECT a.person_id, a.seen, a.dirty, a.refused, a.matched, a.closes_on, a.warnings, a.holder,
    COALESCE(a.person->>'same_as', '') AS same_as, COALESCE(a.own_person, a.person)->>'same_as' AS own_same_as,
    {build_stage_condition("accounts", "a")} AS accounts, {build_stage_condition("training", "a")} AS training,
    {build_stage_condition("completions", "a")} AS completions
FROM outbound.accounts a WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[])) ORDER BY a.person_id
""")  # noqa: S608 - constants

_COMPLETIONS: Final = text("""
SELECT c.person_id, c.key, c.state, c.code, COALESCE((
    SELECT i.reference FROM outbound.items i WHERE (i.vpd, i.person_id, i.key) = (c.vpd, c.person_id, c.key)
    ORDER BY i.file_number DESC, i.position DESC LIMIT 1), '') AS reference
FROM outbound.completions c WHERE c.vpd = :vpd AND c.person_id = ANY(CAST(:people AS text[]))
""")


def make_learner_router(reader: TrustReader, config: BridgeConfig) -> APIRouter:
    """Return the route."""
    router = APIRouter(tags=["accounts"])

    @handle(router, contract.GET_DELIVERIES)
    async def get_deliveries(vpd: Vpd, person_id: str, query: contract.DeliveryQuery) -> Json:
        """Show a person's account, and the status of their training on its way to the LMS and to ESR."""
        trust = config.trust(vpd)
        people = [person_id, *filter(None, query.other_records.split(","))]
        async with reader.trust(vpd) as connection:
            return await _load_deliveries(connection, vpd, people, is_planning=bool(trust and trust.is_planning))

    return router


async def _load_deliveries(connection: AsyncConnection, vpd: str, people: list[str], *, is_planning: bool) -> Json:
    params = {"vpd": vpd, "people": people}
    accounts = (await connection.execute(_ACCOUNTS, params | {"is_planning": is_planning})).all()
    # Of merged records, the one that holds the account has no `same_as`.
    holder = min(accounts, key=lambda row: (bool(row.same_as), row.seen is None), default=None)
    differences: Sequence[Json] = (
        await connection.scalars(
            select(DIFFERENCES.c.change).where(
                DIFFERENCES.c.vpd == vpd, DIFFERENCES.c.person_id.in_(people), DIFFERENCES.c.state != "repaired"
            )
        )
    ).all()
    by_delivery = {
        (change.get("source_person_id") or change["person_id"], change.get("source_key")): change["code"]
        for change in differences
    }
    deliveries = await connection.execute(
        select(DELIVERIES.c.person_id, DELIVERIES.c.key, DELIVERIES.c.state, DELIVERIES.c.code).where(
            DELIVERIES.c.vpd == vpd, DELIVERIES.c.person_id.in_(people)
        )
    )
    return {
        "account": _describe_account(vpd, holder, differences) if holder else None,
        "to_lms": [row._asdict() | {"difference": by_delivery.get((row.person_id, row.key), "")} for row in deliveries],
        "to_esr": [row._asdict() for row in await connection.execute(_COMPLETIONS, params)],
        "closed_stages": [stage for stage in _STAGES if not (getattr(holder, stage) if holder else not is_planning)],
        "lms_error": await connection.scalar(select(SITES.c.code).where(SITES.c.vpd == vpd)) or "",
    }


def _describe_account(vpd: str, row: Row[Any], differences: Sequence[Json]) -> Json:
    seen = row.seen or {}
    holder_vpd = row.holder.partition("-")[0]
    other_trust = holder_vpd if holder_vpd != vpd else ""
    return {
        "person_id": row.person_id,
        "exists": row.seen is not None,
        "username": seen.get("username", ""),
        "is_suspended": bool(seen.get("suspended")),
        "is_temporary": seen.get("account_type") == "TEMP",
        "is_waiting": row.dirty,
        "refused": row.refused,
        "needs_match": row.matched == "asked",
        "may_be_duplicate": not other_trust and row.same_as not in ("", row.own_same_as),
        "other_trust": other_trust,
        "closes_on": row.closes_on.isoformat() if row.closes_on else "",
        "warnings": row.warnings.split(),
        "differences": [change["code"] for change in differences if change.get("kind", "account") == "account"],
    }
