"""What the API shows of single accounts and decisions.

These are apart from ``report_store`` because their models are slow to import, and a folder's status needs none.
"""

from collections.abc import Sequence
from typing import Any, Final

from sqlalchemy import Row, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.reports import report_store
from services.outbound.store.reports.report_store import OWN_ROWS, count_pending_decisions
from services.outbound.store.schema import GUARDS
from services.outbound.store.to_lms import site_store
from shared.common.json_types import Json
from shared.contracts.choices import MAX_ROWS
from shared.contracts.lms.accounts import Account, GuardDay
from shared.contracts.lms.plan import STAGE_LABELS
from shared.contracts.reporting.training_record import Deliveries, DeliveryStatus, LearnerAccount


async def list_guard_days(connection: AsyncConnection, vpd: str) -> list[GuardDay]:
    """Return the days on which suspensions were held, newest first. ``waiting`` counts those still held."""
    query = select(GUARDS).where(GUARDS.c.vpd == vpd).order_by(GUARDS.c.day.desc()).limit(MAX_ROWS)
    rows = (await connection.execute(query)).all()
    held = (await count_pending_decisions(connection, vpd))["suspensions"]
    newest = next((row.day for row in rows if row.released_at is None), None)
    return [
        GuardDay(
            day=row.day,
            suspensions=row.suspensions,
            accounts=row.accounts,
            held_at=row.held_at,
            released_at=row.released_at,
            waiting=held if row.day == newest else 0,
        )
        for row in rows
    ]


async def get_account_status(connection: AsyncConnection, vpd: str, person_id: str) -> Account | None:
    """Return an account's status as keys, states and codes, without personal values."""
    result = await connection.execute(report_store.ONE_ACCOUNT, {"vpd": vpd, "person_id": person_id})
    row = result.mappings().one_or_none()
    return None if row is None else Account(**row)


async def list_pending_accounts(
    connection: AsyncConnection, vpd: str, after: str = "", limit: int = MAX_ROWS, *, warnings: bool = False
) -> list[Account]:
    """Return the status of accounts that are not created, were refused or have uncleared values, by person ID.

    With ``warnings``, return instead the active accounts that have a substituted value.
    """
    query = report_store.ACCOUNTS_WITH_WARNINGS if warnings else report_store.WAITING_ACCOUNTS
    params = {"vpd": vpd, "after": after, "limit": limit}
    return [Account(**row) for row in (await connection.execute(query, params)).mappings()]


async def load_learner_status(
    connection: AsyncConnection, vpd: str, people: list[str], *, is_planning: bool
) -> Deliveries:
    """Return the account of a person with these records, and the state of their training."""
    params = {"vpd": vpd, "people": people}
    accounts = (await connection.execute(report_store.LEARNER_ACCOUNTS, params | {"is_planning": is_planning})).all()
    # Of merged records, the one that holds the account has no `same_as`.
    holder = min(accounts, key=lambda row: (bool(row.same_as), row.seen is None), default=None)
    differences: Sequence[Json] = (await connection.scalars(_LEARNER_DIFFERENCES, params)).all()
    by_delivery = {
        (change.get("source_person_id") or change["person_id"], change.get("source_key")): change["code"]
        for change in differences
    }
    deliveries = await connection.execute(_LEARNER_DELIVERIES, params)
    return Deliveries(
        account=_describe_account(vpd, holder, differences) if holder else None,
        to_lms=[
            DeliveryStatus(**row._asdict(), difference=by_delivery.get((row.person_id, row.key), ""))
            for row in deliveries
        ],
        to_esr=[DeliveryStatus(**row._asdict()) for row in await connection.execute(_LEARNER_COMPLETIONS, params)],
        closed_stages=[name for name in STAGE_LABELS if not (getattr(holder, name) if holder else not is_planning)],
        lms_error=await site_store.get_error(connection, vpd),
    )


def _describe_account(vpd: str, row: Row[Any], differences: Sequence[Json]) -> LearnerAccount:
    seen = row.seen or {}
    holder_vpd = row.holder.partition("-")[0]
    other_trust = holder_vpd if holder_vpd != vpd else ""
    return LearnerAccount(
        person_id=row.person_id,
        exists=row.seen is not None,
        username=seen.get("username", ""),
        is_suspended=bool(seen.get("suspended")),
        is_temporary=seen.get("account_type") == "TEMP",
        is_waiting=row.dirty,
        refused=row.refused,
        needs_match=row.matched == "asked",
        may_be_duplicate=not other_trust and row.same_as not in ("", row.own_same_as),
        other_trust=other_trust,
        closes_on=row.closes_on.isoformat() if row.closes_on else "",
        warnings=row.warnings.split(),
        differences=[change["code"] for change in differences if change.get("kind", "account") == "account"],
    )


_LEARNER_DIFFERENCES: Final = text(f"SELECT change FROM outbound.differences WHERE {OWN_ROWS} AND state <> 'repaired'")
_LEARNER_DELIVERIES: Final = text(f"SELECT person_id, key, state, code FROM outbound.deliveries WHERE {OWN_ROWS}")
_LEARNER_COMPLETIONS: Final = text("""
SELECT c.person_id, c.key, c.state, c.code, COALESCE((
    SELECT i.reference FROM outbound.items i WHERE (i.vpd, i.person_id, i.key) = (c.vpd, c.person_id, c.key)
    ORDER BY i.file_number DESC, i.position DESC LIMIT 1), '') AS reference
FROM outbound.completions c WHERE c.vpd = :vpd AND c.person_id = ANY(CAST(:people AS text[]))
""")
