"""One sync pass over a trust's training: delivers ESR's achievements as certifications and evidence."""

import time
from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from itertools import groupby
from typing import Final

import msgspec

from services.outbound.accounts import pending as due_accounts
from services.outbound.desired_state import make_idnumber
from services.outbound.learning import pending as due_learning
from services.outbound.learning.pending import DeliveryRow
from services.outbound.lms import refusals
from shared import events
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import LmsBusyError
from shared.lms.writer_port import Certification, Evidence, Learning, OperationResult, SupportsWithdrawal
from shared.messaging.tracing.tracer import TRACER

NO_CAUSE: Final = events.Cause("", "", 0)

EXPIRED_CODES: Final = ("run-out", "window-passed")
"""Rejection codes for a certification that would expire or reset the learner's progress within an hour."""


class TrainingSync:
    """Delivers one trust's achievements to its LMS, for people who already have an account."""

    def __init__(self, work: UnitOfWorkFactory, trust: TrustConfig, learning: Learning) -> None:
        self._work = work
        self._trust = trust
        self._learning = learning
        self._followers = refusals.RefusalRetrier(trust.vpd, "learning", learning)

    async def run(self) -> int:
        """Process one batch and return the number of achievements handled."""
        async with self._work.reading() as connection:
            day = self._work.clock.today()
            rows = await due_learning.load_pending_deliveries(
                connection, self._trust.vpd, day, self._trust.lms.learning_rows
            )
        unknown = 0
        for (withdraw, kind), group in groupby(rows, key=lambda row: row.step):
            members = list(group)
            started = time.time_ns()
            results = await (self._withdraw(kind, members) if withdraw else self._deliver(kind, members))
            TRACER.record_operation(
                f"{'withdraw' if withdraw else 'deliver'} {kind}", map(self._trace, members), started
            )
            if not withdraw and kind == "certification":
                members, results = await self._fall_back_to_evidence(members, results)
            await self._save_results(members, results)
            unknown += sum(result.status == "unknown" for result in results)
        if unknown:
            raise LmsBusyError("the outcome of an LMS request is unknown and will be checked later")
        return len(rows)

    async def _deliver(self, kind: str, rows: Sequence[DeliveryRow]) -> list[OperationResult]:
        if kind == "certification":
            return await self._learning.record_completion([self._to_certification(row) for row in rows])
        return await self._learning.add_evidence([self._to_evidence(row) for row in rows])

    async def _fall_back_to_evidence(
        self, rows: Sequence[DeliveryRow], results: Sequence[OperationResult]
    ) -> tuple[list[DeliveryRow], list[OperationResult]]:
        """Deliver as evidence any certification that the LMS would expire at once, so that it is still recorded."""
        by_index = dict(enumerate(zip(rows, results, strict=True)))
        expired = [index for index, (_, result) in by_index.items() if result.code in EXPIRED_CODES]
        if expired:
            as_evidence = [replace(rows[index], kind="evidence") for index in expired]
            evidence_results = await self._deliver("evidence", as_evidence)
            by_index |= {
                index: pair
                for index, pair in zip(expired, zip(as_evidence, evidence_results, strict=True), strict=True)
                if pair[1].is_successful
            }
        return [row for row, _ in by_index.values()], [result for _, result in by_index.values()]

    async def _withdraw(self, kind: str, rows: Sequence[DeliveryRow]) -> list[OperationResult]:
        if not isinstance(self._learning, SupportsWithdrawal):
            return [OperationResult("rejected", "cannot-withdraw")] * len(rows)
        if kind == "certification":
            return await self._learning.withdraw_completion([self._to_certification(row) for row in rows])
        return await self._learning.withdraw_evidence([self._to_evidence(row) for row in rows])

    async def _save_results(self, members: Sequence[DeliveryRow], results: Sequence[OperationResult]) -> None:
        vpd = self._trust.vpd
        async with self._work.unit() as uow:
            for row, result in zip(members, results, strict=True):
                event: events.Event
                if result.is_successful and not row.withdraw:
                    event = events.CertificationDelivered(
                        vpd=vpd,
                        cause=NO_CAUSE,
                        person_id=row.person_id,
                        key=row.key,
                        revision=row.revision,
                        as_=row.kind,
                    )
                    uow.emit(event, row.person_id, row.key, row.revision)
                elif result.status == "rejected":
                    refusals.publish_refusal(uow, vpd, row.key, row.revision, result.code, row.refused)
            await due_learning.save_results(uow.connection, vpd, list(zip(members, results, strict=True)))
            previous_codes = [row.refused for row, result in zip(members, results, strict=True) if result.is_successful]
            await self._followers.retry_resolved(uow.connection, previous_codes, self._work.clock.today())
            missing_owners = [
                row.owner for row, result in zip(members, results, strict=True) if result.code == "unknown-account"
            ]
            if self._trust.lms.imports_accounts:
                return  # the account is not imported yet; the import's result will requeue it
            # Tomorrow rather than now, or the two sync passes could trigger each other endlessly.
            tomorrow = self._work.clock.today() + timedelta(days=1)
            await due_accounts.schedule_search(uow.connection, vpd, tomorrow, missing_owners)

    def _trace(self, row: DeliveryRow) -> str:
        """Return the trace of the record that an achievement came from."""
        cause = row.content.get("cause", {})
        return TRACER.for_person(self._trust.vpd, cause.get("stream", ""), cause.get("file_no", 0), row.person_id)

    def _to_certification(self, row: DeliveryRow) -> Certification:
        event = msgspec.convert(row.content, events.CompetenceAchieved)
        account = make_idnumber(self._trust.vpd, row.owner)
        return Certification(account, event.certification, event.achieved_on, event.expires_on, event.due_on)

    def _to_evidence(self, row: DeliveryRow) -> Evidence:
        event = msgspec.convert(row.content, events.EvidenceRecorded)
        account = make_idnumber(self._trust.vpd, row.owner)
        return Evidence(account, event.key, event.competence_name, event.achieved_on, event.expires_on)
