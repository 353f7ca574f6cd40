"""Holds withdrawals from ESR that are over a trust's daily limit until an operator decides.

An LMS that has lost data can look as if its completions were removed. The next employer relies on ESR's records, so
they are not deleted in bulk without approval. All other records still leave.
"""

from datetime import date
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.learning import store as delivery_store
from services.outbound.learning.copies import RESTORE_KEY_PREFIX
from services.outbound.schema import WITHDRAWAL_HELD
from services.outbound.to_esr import store
from services.outbound.to_esr.decision_types import NextStep
from services.outbound.to_esr.rules import decide_next_step
from services.outbound.to_esr.store import CompletionCase, CompletionKey
from services.outbound.withdrawal_limit import WithdrawalLimit
from shared import events
from shared.config import TrustConfig
from shared.contracts.issues import IssueKind
from shared.db.unit_of_work import UnitOfWork
from shared.events.terms import NO_CAUSE

HELD_CODE: Final = "O105"
PAGE_SIZE: Final = 1_000

LIMIT: Final = WithdrawalLimit(
    "esr",
    IssueKind.ESR_WITHDRAWALS,
    "outbound.completions",
    is_held=WITHDRAWAL_HELD,
    is_record=f"(state = 'confirmed' OR {WITHDRAWAL_HELD})",
)

HOLD: Final = NextStep("waiting", code=HELD_CODE, waits_for="approval")


def needs_approval(case: CompletionCase, step: NextStep) -> bool:
    """Whether the step withdraws a completion that the LMS removed, and has not passed the guard.

    An operator's own withdrawal, a rollback and the resend of a withdrawal need no approval.
    """
    if step.change != "withdrawal" or case.desired.is_active or case.barred or case.is_approved:
        return False
    return case.items[-1].is_load and not case.is_rolling_back


async def admit_or_hold(connection: AsyncConnection, trust: TrustConfig, day: date) -> None:
    """Approve the new withdrawals if they are within the daily limit. Otherwise put them on hold.

    The caller must hold the trust's lock on writing files.
    """
    new: list[CompletionKey] = []
    after = ("", "")
    while keys := await store.lock_pending(connection, trust, day, after, PAGE_SIZE, only_withdrawn=True):
        new += [
            (case.person_id, case.key)
            for case in await store.load_cases(connection, trust, day, keys)
            if case.code != HELD_CODE
            and needs_approval(
                case, decide_next_step(case.desired, case.items, case.person_summary, trust.completions, day)
            )
        ]
        after = keys[-1]
    if new:
        is_admitted = await LIMIT.admit(connection, trust.vpd, trust.reconciliation, day, len(new))
        params = {"vpd": trust.vpd, "person_id": [key[0] for key in new], "key": [key[1] for key in new]}
        await connection.execute(_ADMIT if is_admitted else _HOLD, params)


async def approve(uow: UnitOfWork, trust: TrustConfig) -> int:
    """Let the withdrawals on hold leave with the next file, and return their number."""
    return (await uow.connection.execute(_APPROVE, {"vpd": trust.vpd})).rowcount


async def reject(uow: UnitOfWork, trust: TrustConfig) -> int:
    """Keep the completions in ESR, have them counted again and written back to the LMS, and return their number."""
    rows = (await uow.connection.execute(_REJECT, {"vpd": trust.vpd})).all()
    for row in rows:
        rejected = events.WithdrawalRejected(
            vpd=trust.vpd, cause=NO_CAUSE, person_id=row.person_id, key=row.key, revision=row.revision
        )
        uow.emit(rejected, row.person_id, row.key, row.revision)
    if trust.lms.learning_driver is not None:
        people = sorted({row.person_id for row in rows})
        merged = await uow.connection.execute(_HOLDERS, {"vpd": trust.vpd, "people": people})
        holders = {row.person_id: row.holder.partition("-")[2] for row in merged}
        restored = [
            events.CompetenceAchieved(
                vpd=trust.vpd,
                cause=NO_CAUSE,
                person_id=holders.get(row.person_id, row.person_id),
                key=f"{RESTORE_KEY_PREFIX}{row.key}",
                revision=row.revision,
                competence_name=row.content["competence_name"],
                certification=row.content["certification"],
                achieved_on=row.content["achieved_on"],
                expires_on=row.content.get("expires_on", ""),
            )
            for row in rows
        ]
        await delivery_store.upsert_achievements(uow.connection, restored)
    return len(rows)


_HOLDERS: Final = text(
    "SELECT person_id, holder FROM outbound.accounts "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND starts_with(holder, vpd || '-')"
)
"""The record that holds the account, for people with several records in the trust."""

_UPDATE: Final = """
UPDATE outbound.completions c SET {change}
FROM unnest(CAST(:person_id AS text[]), CAST(:key AS text[])) AS t(person_id, key)
WHERE (c.vpd, c.person_id, c.key) = (:vpd, t.person_id, t.key)
"""

_ADMIT: Final = text(_UPDATE.format(change="approved_revision = c.revision"))

_HOLD: Final = text(_UPDATE.format(change=f"state = 'waiting', code = '{HELD_CODE}'"))

_DECIDE: Final = f"""
WITH t AS MATERIALIZED (
    SELECT person_id, key FROM outbound.completions WHERE vpd = :vpd AND {WITHDRAWAL_HELD} ORDER BY 1, 2 FOR UPDATE)
UPDATE outbound.completions c SET {{change}}, code = '', waits_for = '', look_on = '0001-01-01' FROM t
WHERE (c.vpd, c.person_id, c.key) = (:vpd, t.person_id, t.key) RETURNING c.person_id, c.key, c.revision, c.content
"""

_APPROVE: Final = text(_DECIDE.format(change="approved_revision = c.revision"))

_REJECT: Final = text(_DECIDE.format(change="withdrawn = false, state = 'confirmed'"))
"""The revision stays, so a repeat of the withdrawal event changes nothing, and any newer event applies."""
