"""Operator commands for completions: resend, withdraw and abandon. Each is audited."""

from collections.abc import Collection
from typing import Final, Literal

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store import copy_status_store, decision_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.outcomes.news import end_rest, note_news
from services.outbound.store.states import COMPLETION_STATE, is_among, select_last_item
from shared.common.json_types import Json
from shared.contracts.attention.states import RESENDABLE_STATES
from shared.contracts.completions.outbound import CompletionDecision, CompletionResult
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError

CompletionVerdict = Literal["withdraw", "restore", "settle", "reopen"]
"""Withdraw a completion from ESR or restore it; abandon its case (``settle``) or reopen it."""

_NOTHING_TO_RESEND: Final = (
    "there is nothing to resend. ESR has it, it has been abandoned or withdrawn, or no sent completions match"
)


class CompletionCommands:
    """Carries out and audits an operator's decisions. They take effect with the next completion file."""

    def __init__(self, work: UnitOfWorkFactory, who: str) -> None:
        self._work = work
        self._who = who

    async def apply(self, vpd: str, request: CompletionDecision) -> CompletionResult:
        """Apply a decision of any kind. Raises DecisionError."""
        verdict = request.decision
        why = request.why
        reference = request.reference
        if verdict == "resend":
            return await self.resend(vpd, why, reference=reference, file=request.file, code=request.code)
        return await self.decide(vpd, verdict, why, reference=reference, person_id=request.person_id, key=request.key)

    async def resend(
        self, vpd: str, why: str, *, reference: str = "", file: str = "", code: str = ""
    ) -> CompletionResult:
        """Resend the completions with a reference, in a file or refused with a code, unless they need no resend.

        Only a completion's newest item is considered. Raises DecisionError if there is nothing to resend, or unless
        exactly one selector is given.
        """
        selectors = {name: value for name, value in (("reference", reference), ("file", file), ("code", code)) if value}
        if len(selectors) != 1:
            raise DecisionError("specify exactly one of reference, file or code")
        (kind, subject), *_ = selectors.items()
        async with self._work.unit() as uow:
            params = {"vpd": vpd, "reference": reference, "file": file, "code": code, "day": self._work.clock.today()}
            person_ids = (await uow.connection.scalars(_RESEND, params)).all()
            count = len(person_ids)
            if not count:
                raise DecisionError(_NOTHING_TO_RESEND)
            await self._audit(
                uow.connection, vpd, subject, "resend", why, {kind: subject, "completions": count}, person_ids
            )
        return CompletionResult(decision="resend", completions=count)

    async def decide(
        self, vpd: str, verdict: CompletionVerdict, why: str, *, reference: str = "", person_id: str = "", key: str = ""
    ) -> CompletionResult:
        """Decide on one completion, identified by any of its references or by person and key.

        Raises DecisionError if it is unknown or its state does not allow the decision.
        """
        async with self._work.unit() as uow:
            if reference:
                row = (await uow.connection.execute(_BY_REFERENCE, {"vpd": vpd, "reference": reference})).first()
                person_id, key = (row.person_id, row.key) if row else ("", "")
            key_params = {"vpd": vpd, "person_id": person_id, "key": key}
            updated = (await uow.connection.execute(_DECIDE[verdict], key_params)).first()
            if updated is None:
                raise DecisionError(_NOT_APPLICABLE_MESSAGES[verdict])
            await copy_status_store.publish_changed(uow, vpd, "lms", [(person_id, key)])
            details = {"person_id": person_id, "key": key, "reference": reference}
            await self._audit(uow.connection, vpd, reference or person_id, verdict, why, details, [person_id])
        return CompletionResult(decision=verdict, person_id=person_id, key=key, state=updated.state)

    async def record_file_request(self, vpd: str, why: str, day: int, completions: int) -> None:
        """Audit a request to write a file, for the cut-off of ``day`` (yyyymmdd), or 0 for now."""
        async with self._work.unit() as uow:
            details = {"day": day, "completions": completions}
            await self._audit(uow.connection, vpd, "completion-files", "write", why, details)

    async def _audit(
        self,
        connection: AsyncConnection,
        vpd: str,
        subject: str,
        verdict: str,
        why: str,
        details: Json,
        person_ids: Collection[str] = (),
    ) -> None:
        about = "" if subject in person_ids else subject
        decision = AuditedDecision(
            subject,
            verdict,
            self._who,
            why,
            details,
            action=f"completions: {verdict}",
            about=about,
            person_ids=person_ids,
        )
        await decision_store.record_decision(connection, vpd, decision, self._work.clock.now())
        await note_news(connection, vpd, self._work.clock.today())
        await end_rest(connection, vpd)


_RESEND: Final = text(f"""
UPDATE outbound.completions c SET asked = true, look_on = '0001-01-01'
FROM (SELECT DISTINCT vpd, person_id, key FROM outbound.items WHERE vpd = :vpd
    AND (reference = :reference OR sent_file = :file OR (:code <> '' AND state = 'rejected' AND code = :code))) chosen,
    LATERAL (SELECT i.reference, i.sent_file, i.state AS item_state, i.code AS item_code FROM outbound.items i
        WHERE (i.vpd, i.person_id, i.key) = (chosen.vpd, chosen.person_id, chosen.key)
        ORDER BY i.file_number DESC, i.position DESC LIMIT 1) newest
WHERE (c.vpd, c.person_id, c.key) = (chosen.vpd, chosen.person_id, chosen.key)
    AND newest.item_state IN ('sent', 'rejected') AND {is_among(COMPLETION_STATE, RESENDABLE_STATES)}
    AND (newest.reference = :reference OR newest.sent_file = :file
        OR (:code <> '' AND newest.item_state = 'rejected' AND newest.item_code = :code))
RETURNING c.person_id
""")

_BY_REFERENCE: Final = text(
    "SELECT person_id, key FROM outbound.items WHERE vpd = :vpd AND reference = :reference LIMIT 1"
)

_DECIDE: Final = {
    "withdraw": text("""
UPDATE outbound.completions SET barred = true, look_on = '0001-01-01'
WHERE (vpd, person_id, key) = (:vpd, :person_id, :key) AND NOT barred RETURNING state
"""),
    "restore": text("""
UPDATE outbound.completions SET barred = false, look_on = '0001-01-01'
WHERE (vpd, person_id, key) = (:vpd, :person_id, :key) AND barred RETURNING state
"""),
    "settle": text("""
UPDATE outbound.completions SET given_up = revision, state = 'settled', code = 'O202', waits_for = '', asked = false,
    look_on = NULL, tasks = '[]'
WHERE (vpd, person_id, key) = (:vpd, :person_id, :key)
    AND state NOT IN ('confirmed', 'withdrawn', 'held_by_esr', 'written', 'settled') RETURNING state
"""),
    "reopen": text(f"""
UPDATE outbound.completions c SET given_up = NULL, look_on = '0001-01-01',
    state = COALESCE({select_last_item("i.state")}, 'waiting'), code = COALESCE({select_last_item("i.code")}, '')
WHERE (c.vpd, c.person_id, c.key) = (:vpd, :person_id, :key) AND c.given_up IS NOT NULL RETURNING c.state
"""),
}

_NOT_APPLICABLE_MESSAGES: Final[dict[CompletionVerdict, str]] = {
    "withdraw": "the completion was not found, or an operator has already withdrawn it",
    "restore": "no matching completion has been withdrawn by an operator",
    "settle": "the completion was not found, or has nothing left to abandon",
    "reopen": "no matching completion has been abandoned by an operator",
}
