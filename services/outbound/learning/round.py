"""One sync pass over a trust's training: delivers ESR's achievements as certifications and evidence."""

import time
from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from itertools import groupby
from typing import Final

import msgspec

from services.outbound.accounts import due as due_accounts
from services.outbound.learning import due as due_learning
from services.outbound.learning.due import DeliveryRow
from services.outbound.lms import refused
from services.outbound.wanted import idnumber
from shared import events
from shared.config import TrustConfig
from shared.db.unit import Work
from shared.errors import LmsBusyError
from shared.lms.writer_port import Answer, Certification, Evidence, Learning, Withdraws
from shared.tracing.tracer import TRACER

NO_CAUSE: Final = events.Cause("", "", 0)

LOST: Final = ("run-out", "window-passed")
"""Refusals of a certification that would end, or reset the learner's progress, within the hour."""


class LearningRound:
    """Brings one trust's achievements into its LMS, for people whose account is there."""

    def __init__(self, work: Work, trust: TrustConfig, learning: Learning) -> None:
        self._work = work
        self._trust = trust
        self._learning = learning
        self._followers = refused.Followers(trust.vpd, "learning", learning)

    async def run(self) -> int:
        """Do one batch; return how many."""
        async with self._work.reading() as connection:
            day = self._work.clock.today()
            rows = await due_learning.deliveries(connection, self._trust.vpd, day, self._trust.lms.learning_rows)
        unknown = 0
        for (withdraw, kind), group in groupby(rows, key=lambda row: row.step):
            members = list(group)
            began = time.time_ns()
            answers = await (self._withdraw(kind, members) if withdraw else self._deliver(kind, members))
            TRACER.operated(f"{'withdraw' if withdraw else 'deliver'} {kind}", map(self._trace, members), began)
            if not withdraw and kind == "certification":
                members, answers = await self._as_evidence(members, answers)
            await self._note(members, answers)
            unknown += sum(answer.status == "unknown" for answer in answers)
        if unknown:
            raise LmsBusyError("what became of a call to the LMS is not known; it is looked up later")
        return len(rows)

    async def _deliver(self, kind: str, rows: Sequence[DeliveryRow]) -> list[Answer]:
        if kind == "certification":
            return await self._learning.record_completion([self._certification(row) for row in rows])
        return await self._learning.add_evidence([self._evidence(row) for row in rows])

    async def _as_evidence(
        self, rows: Sequence[DeliveryRow], answers: Sequence[Answer]
    ) -> tuple[list[DeliveryRow], list[Answer]]:
        """Deliver as evidence any certification that the LMS would expire at once, so that it is still recorded."""
        told = dict(enumerate(zip(rows, answers, strict=True)))
        lost = [place for place, (_, answer) in told.items() if answer.code in LOST]
        if lost:
            as_evidence = [replace(rows[place], kind="evidence") for place in lost]
            kept = await self._deliver("evidence", as_evidence)
            told |= {
                place: one for place, one in zip(lost, zip(as_evidence, kept, strict=True), strict=True) if one[1].taken
            }
        return [row for row, _ in told.values()], [answer for _, answer in told.values()]

    async def _withdraw(self, kind: str, rows: Sequence[DeliveryRow]) -> list[Answer]:
        if not isinstance(self._learning, Withdraws):
            return [Answer("rejected", "cannot-withdraw")] * len(rows)
        if kind == "certification":
            return await self._learning.withdraw_completion([self._certification(row) for row in rows])
        return await self._learning.withdraw_evidence([self._evidence(row) for row in rows])

    async def _note(self, members: Sequence[DeliveryRow], answers: Sequence[Answer]) -> None:
        vpd = self._trust.vpd
        async with self._work.unit() as unit:
            for row, answer in zip(members, answers, strict=True):
                event: events.Event
                if answer.taken and not row.withdraw:
                    event = events.CertificationDelivered(
                        vpd=vpd,
                        cause=NO_CAUSE,
                        person_id=row.person_id,
                        key=row.key,
                        revision=row.revision,
                        as_=row.kind,
                    )
                    unit.emit(event, row.person_id, row.key, row.revision)
                elif answer.status == "rejected":
                    refused.tell(unit, vpd, row.key, row.revision, answer.code, row.refused)
            await due_learning.note_deliveries(unit.connection, vpd, list(zip(members, answers, strict=True)))
            taken = [row.refused for row, answer in zip(members, answers, strict=True) if answer.taken]
            await self._followers.follow(unit.connection, taken, self._work.clock.today())
            lost = [row.owner for row, answer in zip(members, answers, strict=True) if answer.code == "unknown-account"]
            if self._trust.lms.imports_accounts:
                return  # the account is not imported yet; the import's result will requeue it
            # Tomorrow rather than now, or the two sync passes could trigger each other endlessly.
            tomorrow = self._work.clock.today() + timedelta(days=1)
            await due_accounts.look_for(unit.connection, vpd, tomorrow, lost)

    def _trace(self, row: DeliveryRow) -> str:
        """Return the trace of the record that an achievement came from."""
        cause = row.content.get("cause", {})
        return TRACER.of_person(self._trust.vpd, cause.get("stream", ""), cause.get("file_no", 0), row.person_id)

    def _certification(self, row: DeliveryRow) -> Certification:
        said = msgspec.convert(row.content, events.CompetenceAchieved)
        account = idnumber(self._trust.vpd, row.owner)
        return Certification(account, said.certification, said.achieved_on, said.expires_on, said.due_on)

    def _evidence(self, row: DeliveryRow) -> Evidence:
        said = msgspec.convert(row.content, events.EvidenceRecorded)
        account = idnumber(self._trust.vpd, row.owner)
        return Evidence(account, said.key, said.competence_name, said.achieved_on, said.expires_on)
