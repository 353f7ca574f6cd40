"""Operator commands for a trust's restriction: show it with its effect, and approve or reject a change."""

from typing import Any

from sqlalchemy import Row

from services.people import history, restriction_store, store
from services.people.deriver import PersonDeriver
from services.people.restriction_hold import Question, describe_question, find_question, list_unmatched
from services.people.restriction_preview import RestrictionPreviewer
from shared.contracts.lms.approvals import RESTRICTION, DecidedHold, HoldDecision, HoldDetails, Verdict
from shared.contracts.staff.people import ActiveRestriction, Restriction, RestrictionSettings
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError
from shared.network.service_client import ServiceClient


class RestrictionCommands:
    """Shows and decides restrictions. Each decision is audited with who made it and why."""

    def __init__(self, work: UnitOfWorkFactory, deriver: PersonDeriver, client: ServiceClient) -> None:
        self._work = work
        self._deriver = deriver
        self._previewer = RestrictionPreviewer(work, deriver, client)

    async def show(self, vpd: str, limit: int) -> Restriction:
        """Return the applied restriction and any pending one, with up to ``limit`` person IDs for each effect today."""
        async with self._work.unit() as uow:
            await self._deriver.lock_rules(uow, [vpd])
            row, question = await self._load_question(uow, vpd)
            changes = await history.list_restrictions(uow.connection, vpd)
        configured = self._deriver.configured_settings(vpd)
        waiting = configured.model_dump(mode="json", exclude_defaults=True)
        unmatched = list_unmatched(question.applied, row.targets)
        preview = await self._previewer.preview(vpd, question, row.targets, limit)
        return Restriction(
            applied=ActiveRestriction(content=RestrictionSettings(**row.content), at=row.at, who=row.who, why=row.why),
            waiting=RestrictionSettings(**waiting) if configured != question.applied else None,
            effect=preview.moves,
            notes=preview.describe(),
            unmatched=RestrictionSettings.model_validate(unmatched) if unmatched else None,
            history=changes,
        )

    async def show_hold(self, vpd: str) -> HoldDetails:
        """Return the restriction that waits for a decision or was rejected, with its effect today."""
        async with self._work.unit() as uow:
            await self._deriver.lock_rules(uow, [vpd])
            row, question = await self._load_question(uow, vpd)
        preview = await self._previewer.preview(vpd, question, row.targets, limit=0)
        return describe_question(question, preview.moves, preview.describe())

    async def decide(self, vpd: str, verdict: Verdict, decision: HoldDecision) -> DecidedHold:
        """Apply or reject a changed restriction, or accept the values that match nobody. Raises DecisionError."""
        who, why, at = decision.who, decision.why, self._work.clock.now()
        decision.require_whole()
        async with self._work.unit() as uow:
            await self._deriver.apply_first(uow, vpd, self._deriver.configured_settings(vpd))
            await restriction_store.lock_exclusive(uow.connection, vpd)
            _, question = await self._load_question(uow, vpd)
            _check_answer(question, verdict, decision.checksum)
            if verdict == "approve":
                if not question.is_change:
                    await restriction_store.accept_unmatched(uow.connection, vpd)
                await restriction_store.replace_applied(uow.connection, vpd, question.proposed, who, why, at)
                await store.enqueue_trust(uow.connection, vpd)
            await history.record_restriction(uow.connection, vpd, verdict, who, why, at, question.proposed)
        return DecidedHold(id=RESTRICTION, decision=verdict, decided=1, waiting=0, plan=None)

    async def _load_question(self, uow: UnitOfWork, vpd: str) -> tuple[Row[Any], Question]:
        row = await restriction_store.get_applied(uow.connection, vpd)
        if row is None:
            raise DecisionError("no restriction is applied to this trust")
        configured = self._deriver.configured_settings(vpd)
        is_rejected = await restriction_store.was_rejected(uow.connection, vpd, configured)
        applied = restriction_store.parse_settings(row.content)
        return row, find_question(applied, configured, row.targets, is_rejected=is_rejected)


def _check_answer(question: Question, verdict: Verdict, checksum: str) -> None:
    if not question.exists:
        raise DecisionError("bridge.yaml has no restriction change to decide")
    if checksum != question.checksum:
        raise DecisionError("the restriction has another checksum now. Look at it again")
    if verdict == "reject" and question.is_rejected:
        raise DecisionError("this restriction has been rejected already")
    if verdict == "reject" and not question.is_change:
        raise DecisionError("a value that matches nobody cannot be rejected. Correct it in bridge.yaml")
