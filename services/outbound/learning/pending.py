"""Queries for achievements waiting to be delivered to, or withdrawn from, the LMS."""

from collections import defaultdict
from collections.abc import Collection, Sequence, Set
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.barriers import FILE_BARRIER
from services.outbound.desired_state import make_idnumber
from services.outbound.learning.copies import Delivery, Kind, list_days, make_copy
from services.outbound.learning.guard import NEEDS_APPROVAL
from services.outbound.learning.store import STATE_COLUMNS, parse_copies, parse_delivery
from services.outbound.plan.stages import build_trust_condition, build_write_condition
from shared.config import TrustConfig
from shared.events import TrainingCopy
from shared.lms.writer_port import Certification

IS_DUE: Final = (
    "d.state IN ('wanted', 'withdrawing') AND d.content <> '{{}}' "
    "AND (COALESCE(d.content->>'achieved_on', '') <= {day} OR d.withdrawals <> '[]')"
)
"""SQL condition: delivery ``d`` has a copy to write or withdraw on ``day``, an ISO date.

Training dated later waits, because an LMS would refuse it or certify too early. The copies it replaces do not.
"""

HAS_ACCOUNT: Final = "{row}.seen IS NOT NULL AND (COALESCE({row}.person->>'same_as', '') = '' OR d.withdrawals <> '[]')"
"""SQL condition: delivery ``d`` has an account to go to. A merged record's training reaches the holder's as its own."""

IS_READ: Final = "(o.training_read_for IS NOT DISTINCT FROM COALESCE(o.seen->>'lms_id', ''))"
"""SQL condition: the training of account ``o`` was read, and the person has not been linked to another since."""

LACKS_HISTORY: Final = """NOT COALESCE((
    SELECT (h.completions || h.removed) @> {row}.awaited FROM outbound.training_history h
    WHERE (h.vpd, h.person_id) = ({row}.vpd, {row}.person_id)), false)"""

IS_AWAITING_HISTORY: Final = f"({{row}}.awaited_until IS NOT NULL AND {{row}}.awaited_until > :now AND {LACKS_HISTORY})"
"""SQL condition: the account has completions that ``competency`` does not know yet, so its deliveries wait."""


@dataclass(frozen=True, slots=True)
class DeliveryRow:
    """An achievement to deliver to the LMS or withdraw from it."""

    person_id: str
    key: str
    content: dict[str, Any]
    delivery: Delivery
    needs_approval: bool = False
    """Whether it is a withdrawal that has not passed the guard."""
    is_account_read: bool = True
    is_merged: bool = False
    """Whether the person now uses another account, so that this one only has wrong copies withdrawn."""

    def to_certification(self, vpd: str, needed: Set[TrainingCopy]) -> Certification:
        """Return the completion to send. ``needed`` holds the certifications that the account should have."""
        content = self.content
        return Certification(
            make_idnumber(vpd, self.person_id),
            content["certification"],
            content["achieved_on"],
            content.get("expires_on", ""),
            content.get("due_on", ""),
            list_days(self.delivery.retired - needed, content["certification"]),
            is_repeat=self.get_copy("certification") in self.delivery.written,
        )

    def has_certification_in_lms(self, lms_completions: Set[TrainingCopy]) -> bool:
        """Whether evidence would only duplicate a certification of the same day."""
        valid = self.delivery.written - self.delivery.retired
        return bool(self.content.get("certification")) and self.get_copy("certification") in valid | lms_completions

    def get_copy(self, kind: Kind) -> TrainingCopy:
        """Return the copy that the content becomes when it is written as ``kind``."""
        return make_copy(kind, self.content.get("certification", ""), self.content["achieved_on"])


async def load_pending_deliveries(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[DeliveryRow]:
    """Return pending achievements of people with an account: each person's withdrawals, then their oldest training.

    They are read person by person, so that a trust's first night does not scan all pending rows for each batch.
    """
    params = {"vpd": trust.vpd, "day": now.date().isoformat(), "now": now, "rows": trust.lms.learning_rows}
    params["is_planning"] = trust.is_planning
    return [
        DeliveryRow(
            row.person_id, row.key, row.content, parse_delivery(row), row.is_guarded, row.is_read, row.is_merged
        )
        for row in await connection.execute(_PENDING, params)
    ]


async def load_written_deliveries(connection: AsyncConnection, vpd: str, owners: Collection[str]) -> list[DeliveryRow]:
    """Return the achievements that have a copy in these accounts."""
    return [row for row in await _load_for_accounts(connection, vpd, owners) if row.delivery.written]


async def load_due_deliveries(connection: AsyncConnection, vpd: str, owners: Collection[str]) -> list[DeliveryRow]:
    """Return the achievements that wait to be written to these accounts or withdrawn from them, oldest first."""
    rows = await _load_for_accounts(connection, vpd, owners)
    return [row for row in rows if row.delivery.state in ("wanted", "withdrawing", "held")]


async def _load_for_accounts(connection: AsyncConnection, vpd: str, owners: Collection[str]) -> list[DeliveryRow]:
    rows = await connection.execute(_FOR_ACCOUNTS, {"vpd": vpd, "owners": sorted(owners)})
    return [DeliveryRow(row.person_id, row.key, row.content, parse_delivery(row)) for row in rows]


async def load_lms_completions(
    connection: AsyncConnection, vpd: str, owners: Collection[str]
) -> defaultdict[str, set[TrainingCopy]]:
    """Return the LMS's own completions in each of these accounts, as far as ``competency`` knows them."""
    completions: defaultdict[str, set[TrainingCopy]] = defaultdict(set)
    if owners:
        for row in await connection.execute(_LMS_COMPLETIONS, {"vpd": vpd, "owners": sorted(owners)}):
            completions[row.person_id] |= parse_copies(row.completions)
    return completions


async def load_needed_certifications(
    connection: AsyncConnection, vpd: str, owners: Collection[str]
) -> defaultdict[str, set[TrainingCopy]]:
    """Return the certifications that each account should have: the LMS's own, and those of any live delivery."""
    needed = await load_lms_completions(connection, vpd, owners)
    if not owners:
        return needed
    for row in await connection.execute(_ACCOUNT_DELIVERIES, {"vpd": vpd, "owners": sorted(owners)}):
        delivery = parse_delivery(row)
        if delivery.ended in ("", "superseded") and delivery.state != "withdrawn":
            valid = set(delivery.written - delivery.retired)
            if not delivery.ended:
                valid.add(make_copy(delivery.kind, row.certification or "", row.achieved_on))
            needed[row.person_id] |= {copy for copy in valid if copy.certification}
    return needed


async def requeue_for_accounts(connection: AsyncConnection, vpd: str, owners: Sequence[str]) -> None:
    """Requeue deliveries that were refused because these accounts were suspended or missing."""
    await connection.execute(_REQUEUE, {"vpd": vpd, "owners": sorted(owners)})


_PENDING: Final = text(
    f"SELECT d.person_id, d.key, d.content, {STATE_COLUMNS.format(row='d')}, "
    f"{NEEDS_APPROVAL} AS is_guarded, o.is_read, o.is_merged "
    "FROM outbound.deliveries d CROSS JOIN LATERAL ("
    f"SELECT {IS_READ} AS is_read, COALESCE(o.person->>'same_as', '') <> '' AS is_merged FROM outbound.accounts o "
    f"WHERE (o.vpd, o.person_id) = (d.vpd, d.person_id) AND {HAS_ACCOUNT.format(row='o')} "
    f"AND NOT {IS_AWAITING_HISTORY.format(row='o')} AND {build_write_condition('training', 'o')} LIMIT 1) o "
    f"WHERE {build_trust_condition('training', ':vpd')} "
    f"AND d.vpd = :vpd AND {IS_DUE.format(day=':day')} AND {FILE_BARRIER.format(row='d')} "
    "ORDER BY d.person_id, d.state DESC, d.withdrawals = '[]', d.kind, d.content->>'achieved_on', d.key LIMIT :rows"
)

_PEOPLE: Final = "unnest(CAST(:owners AS text[])) AS p(person_id)"

_LMS_COMPLETIONS: Final = text(f"""
SELECT p.person_id, h.completions FROM {_PEOPLE} CROSS JOIN LATERAL (
    SELECT completions FROM outbound.training_history WHERE (vpd, person_id) = (:vpd, p.person_id) LIMIT 1) h
""")

_ACCOUNT_DELIVERIES: Final = text(f"""
SELECT p.person_id, d.* FROM {_PEOPLE} CROSS JOIN LATERAL (
    SELECT {STATE_COLUMNS.format(row="d")} FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id) = (:vpd, p.person_id) OFFSET 0) d
""")

_FOR_ACCOUNTS: Final = text(f"""
SELECT d.* FROM {_PEOPLE} CROSS JOIN LATERAL (
    SELECT d.person_id, d.key, d.content, {STATE_COLUMNS.format(row="d")} FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id) = (:vpd, p.person_id) AND d.content <> '{{}}' OFFSET 0) d
ORDER BY d.person_id, d.achieved_on, d.key
""")

_REQUEUE: Final = text(
    "UPDATE outbound.deliveries d SET state = 'wanted', code = '' WHERE d.vpd = :vpd "
    "AND d.state = 'refused' AND d.code IN ('account-suspended', 'unknown-account') "
    "AND d.person_id = ANY(CAST(:owners AS text[]))"
)
