"""One sync pass over a trust's training: withdraws retired copies, then writes certifications and evidence."""

import time
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Final, NamedTuple

from services.outbound.accounts import pending as due_accounts
from services.outbound.desired_state import make_idnumber
from services.outbound.learning import copies, first_read, guard, store
from services.outbound.learning import pending as due_learning
from services.outbound.learning.copies import Delivery, Kind
from services.outbound.learning.pending import DeliveryRow
from services.outbound.lms import refusals
from services.outbound.mergers.training import skip_inherited
from services.outbound.reverting import earlier_store
from services.outbound.reverting.earlier_store import EarlierValue
from shared import events
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import LmsBusyError
from shared.events import TrainingCopy
from shared.events.terms import NO_CAUSE
from shared.lms.writer_port import (
    Certification,
    Evidence,
    Learning,
    OperationResult,
    SupportsTrainingListing,
    SupportsWithdrawal,
)
from shared.messaging.tracing.tracer import TRACER

EXPIRED_CODES: Final = ("run-out", "window-passed")
"""Rejection codes for a certification that would expire or reset the learner's progress within an hour."""

CopiesByOwner = defaultdict[str, set[TrainingCopy]]


class Write(NamedTuple):
    """The result of writing a delivery as ``kind``."""

    row: DeliveryRow
    kind: Kind
    result: OperationResult


class TrainingSync:
    """Delivers one trust's achievements to its LMS, for people who already have an account."""

    def __init__(self, work: UnitOfWorkFactory, trust: TrustConfig, learning: Learning) -> None:
        self._work = work
        self._trust = trust
        self._learning = learning
        self._followers = refusals.RefusalRetrier(trust.vpd, "learning", learning)

    async def run(self) -> int:
        """Process one batch and return the number of achievements handled."""
        day = self._work.clock.today()
        async with self._work.reading() as connection:
            rows = await due_learning.load_pending_deliveries(connection, self._trust, self._work.clock.now())
        if await self._prepare(rows):
            return await self.run()
        async with self._work.reading() as connection:
            corrected_owners = {row.person_id for row in rows if row.delivery.retired}
            needed = await due_learning.load_needed_certifications(connection, self._trust.vpd, corrected_owners)
        unsettled_owners = await self._withdraw([row for row in rows if row.delivery.withdrawals], needed)
        wanted = [
            row
            for row in rows
            if row.delivery.state == "wanted"
            and not row.is_merged
            and row.person_id not in unsettled_owners
            and row.content["achieved_on"] <= day.isoformat()
        ]
        await self._record_for_rollback(wanted)
        certifications = [row for row in wanted if row.delivery.kind == "certification"]
        writes = await self._write_certifications(certifications, needed)
        await self._save_writes(writes)
        unmatched = await self._skip_duplicate_evidence([row for row in wanted if row.delivery.kind == "evidence"])
        evidence = await self._write_evidence(unmatched)
        await self._save_writes(evidence)
        if unsettled_owners or any(write.result.status == "unknown" for write in writes + evidence):
            raise LmsBusyError("the outcome of an LMS request is unknown and will be checked later")
        return len(rows)

    async def _prepare(self, rows: Sequence[DeliveryRow]) -> bool:
        """Read new accounts and apply the withdrawal guard. Return whether either may have held some of the rows."""
        driver = self._learning
        unread = {row.person_id for row in rows if not row.is_account_read}
        if unread and isinstance(driver, SupportsTrainingListing) and driver.lists_lms_completions:
            await first_read.read_new_accounts(self._work, self._trust.vpd, driver, unread)
            return True
        if any(row.needs_approval for row in rows) and isinstance(driver, SupportsWithdrawal):
            async with self._work.engine.begin() as connection:
                await guard.admit_or_hold(connection, self._trust, self._work.clock.today())
            return True
        return False

    async def _record_for_rollback(self, rows: Sequence[DeliveryRow]) -> None:
        if self._trust.is_planning:
            values = [
                EarlierValue(
                    row.person_id, "training", row.key, record_id=row.person_id, copies=tuple(row.delivery.written)
                )
                for row in rows
            ]
            async with self._work.engine.begin() as connection:
                await earlier_store.record(connection, self._trust.vpd, "training", values)

    async def _withdraw(self, rows: Sequence[DeliveryRow], needed: CopiesByOwner) -> set[str]:
        """Withdraw the rows' retired copies. Return the accounts with a withdrawal whose outcome is unknown."""
        if not rows:
            return set()
        unneeded = [
            (row, copy)
            for row in rows
            for copy in sorted(row.delivery.withdrawals)
            if not copies.is_needed(copy, row.delivery, needed[row.person_id])
        ]
        results = await self._send_withdrawals("certification", [pair for pair in unneeded if pair[1].certification])
        results |= await self._send_withdrawals("evidence", [pair for pair in unneeded if not pair[1].certification])
        changes: dict[store.DeliveryKey, store.Change] = {}
        unsettled_owners = set()
        async with self._work.unit() as uow:
            for row in rows:
                key, delivery = self._get_key(row), row.delivery
                failed = {
                    copy: result
                    for copy in sorted(delivery.withdrawals)
                    if (result := results.get((key, copy))) and not result.is_successful
                }
                if any(result.status == "unknown" for result in failed.values()):
                    unsettled_owners.add(row.person_id)
                    continue
                day = row.content["achieved_on"]
                refused = frozenset(
                    copy for copy in failed if not copies.is_harmless(copy, delivery, day, needed[row.person_id])
                )
                code = next((failed[copy].code for copy in sorted(refused & delivery.written)), "")
                if code:
                    refusals.publish_refusal(uow, self._trust.vpd, row.key, delivery.revision, code, delivery.code)
                changes[key] = partial(
                    copies.record_withdrawals, cleared=delivery.withdrawals - refused, refused=refused, code=code
                )
            await store.change_deliveries(uow.connection, changes)
        return unsettled_owners

    async def _send_withdrawals(
        self, kind: Kind, items: Sequence[tuple[DeliveryRow, TrainingCopy]]
    ) -> dict[tuple[store.DeliveryKey, TrainingCopy], OperationResult]:
        started = time.time_ns()
        if not items or not isinstance(self._learning, SupportsWithdrawal):
            results = [OperationResult("rejected", copies.CANNOT_WITHDRAW)] * len(items)
        elif kind == "certification":
            results = await self._learning.withdraw_completion(
                [
                    Certification(self._get_account(row), copy.certification, copy.completed_on, "")
                    for row, copy in items
                ]
            )
        else:
            results = await self._learning.withdraw_evidence(
                [replace(self._to_evidence(row), completed_on=copy.completed_on) for row, copy in items]
            )
        if items:
            TRACER.record_operation(f"withdraw {kind}", (self._trace(row) for row, _ in items), started)
        return {(self._get_key(row), copy): result for (row, copy), result in zip(items, results, strict=True)}

    async def _write_certifications(self, rows: Sequence[DeliveryRow], needed: CopiesByOwner) -> list[Write]:
        """Write certifications. One that the LMS would expire at once is recorded as evidence instead."""
        if not rows:
            return []
        started = time.time_ns()
        results = await self._learning.record_completion(
            [row.to_certification(self._trust.vpd, needed[row.person_id]) for row in rows]
        )
        TRACER.record_operation("deliver certification", map(self._trace, rows), started)
        writes = [Write(row, "certification", result) for row, result in zip(rows, results, strict=True)]
        expired = {self._get_key(write.row): write for write in writes if write.result.code in EXPIRED_CODES}
        unmatched = await self._skip_duplicate_evidence([write.row for write in expired.values()])
        fallbacks = [
            write if write.result.status != "rejected" else expired[self._get_key(write.row)]
            for write in await self._write_evidence(unmatched)
        ]
        return [write for write in writes if write.result.code not in EXPIRED_CODES] + fallbacks

    async def _write_evidence(self, rows: Sequence[DeliveryRow]) -> list[Write]:
        if not (rows := await skip_inherited(self._work, self._trust.vpd, rows)):
            return []
        started = time.time_ns()
        results = await self._learning.add_evidence([self._to_evidence(row) for row in rows])
        TRACER.record_operation("deliver evidence", map(self._trace, rows), started)
        return [Write(row, "evidence", result) for row, result in zip(rows, results, strict=True)]

    async def _skip_duplicate_evidence(self, rows: Sequence[DeliveryRow]) -> list[DeliveryRow]:
        """Mark as superseded the rows whose certification the LMS has for the same day, and return the others."""
        mapped = [row for row in rows if row.content.get("certification")]
        if not mapped:
            return list(rows)
        async with self._work.engine.begin() as connection:
            own = await due_learning.load_lms_completions(
                connection, self._trust.vpd, {row.person_id for row in mapped}
            )
            changes: dict[store.DeliveryKey, store.Change] = {
                self._get_key(row): partial(copies.record_duplicate, revision=row.delivery.revision)
                for row in mapped
                if row.has_certification_in_lms(own[row.person_id])
            }
            await store.change_deliveries(connection, changes)
        return [row for row in rows if self._get_key(row) not in changes]

    async def _save_writes(self, writes: Sequence[Write]) -> None:
        """Store what the LMS accepted and what it refused. Unknown outcomes stay pending."""
        known = [write for write in writes if write.result.status != "unknown"]
        if not known:
            return
        today = self._work.clock.today()
        async with self._work.unit() as uow:
            for write in known:
                self._publish(uow, write)
            await store.change_deliveries(
                uow.connection, {self._get_key(write.row): partial(_record_result, write) for write in known}
            )
            previous_codes = [row.delivery.code for row, _, result in known if result.is_successful]
            await self._followers.retry_resolved(uow.connection, previous_codes, today)
            if self._trust.lms.imports_accounts:
                return  # the account is not imported yet; the import's result will requeue it
            missing_owners = [row.person_id for row, _, result in known if result.code == "unknown-account"]
            # Tomorrow rather than now, or the two sync passes could trigger each other endlessly.
            await due_accounts.schedule_search(
                uow.connection, self._trust.vpd, today + timedelta(days=1), missing_owners
            )

    def _publish(self, uow: UnitOfWork, write: Write) -> None:
        row, vpd, revision = write.row, self._trust.vpd, write.row.delivery.revision
        if not write.result.is_successful:
            refusals.publish_refusal(uow, vpd, row.key, revision, write.result.code, row.delivery.code)
        elif not row.key.startswith(copies.RESTORE_KEY_PREFIX):
            event = events.CertificationDelivered(
                vpd=vpd, cause=NO_CAUSE, person_id=row.person_id, key=row.key, revision=revision, as_=write.kind
            )
            uow.emit(event, row.person_id, row.key, revision)

    def _trace(self, row: DeliveryRow) -> str:
        """Return the trace of the record that an achievement came from."""
        cause = row.content.get("cause", {})
        return TRACER.for_person(self._trust.vpd, cause.get("stream", ""), cause.get("file_no", 0), row.person_id)

    def _get_key(self, row: DeliveryRow) -> store.DeliveryKey:
        return (self._trust.vpd, row.person_id, row.key)

    def _get_account(self, row: DeliveryRow) -> str:
        return make_idnumber(self._trust.vpd, row.person_id)

    def _to_evidence(self, row: DeliveryRow) -> Evidence:
        content = row.content
        return Evidence(
            self._get_account(row),
            row.key,
            content["competence_name"],
            content["achieved_on"],
            content.get("expires_on", ""),
            copies.list_days(row.delivery.retired, ""),
        )


def _record_result(write: Write, delivery: Delivery) -> Delivery:
    revision = write.row.delivery.revision
    if write.result.is_successful:
        is_restored = write.kind == "certification" and write.row.key.startswith(copies.RESTORE_KEY_PREFIX)
        if is_restored or write.result.is_outdated:
            return copies.record_duplicate(delivery, revision)
        return copies.record_write(delivery, revision, write.row.get_copy(write.kind))
    return replace(delivery, state="refused", code=write.result.code) if revision == delivery.revision else delivery
