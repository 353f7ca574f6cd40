"""One sync pass over a trust's training: withdraws retired copies, then writes certifications and evidence."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Final

from services.outbound.holds.gate import admit
from services.outbound.model.changes import Outcome
from services.outbound.model.copies import (
    CANNOT_WITHDRAW,
    RESTORE_KEY_PREFIX,
    DeliveryRow,
    KnownTraining,
    record_withdrawals,
)
from services.outbound.model.holds import HoldKind
from services.outbound.rules.holds.dependencies import depend_on_certification
from services.outbound.rules.to_lms.training import (
    EXPIRED_CODES,
    TrainingChange,
    decide_withdrawals,
    decide_write,
    find_refused_withdrawals,
    get_written_kind,
    is_due,
    record_answer,
)
from services.outbound.store.accounts import account_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.holds import certification_store
from services.outbound.store.to_lms import delivery_store, refusal_store
from services.outbound.store.to_lms.delivery_store import DeliveryKey, DeliveryUpdate
from services.outbound.store.to_lms.retry_store import RefusalRetrier
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import admit_and_execute, execute, require_known
from services.outbound.sync.existing_training import read_new_accounts, read_own_completions
from shared import events
from shared.db.unit_of_work import UnitOfWork
from shared.events import TrainingCopy
from shared.events.terms import NO_CAUSE
from shared.lms.product import Capability
from shared.lms.writer_port import OperationResult, SupportsTrainingListing

MAX_BATCHES_PER_PASS: Final = 5
"""A pass costs about as much as writing a batch, so it writes several. Accounts wait no longer than that."""

MAX_ROWS_PER_PASS: Final = 1_000
"""A driver with larger batches, such as one that writes files, gets one in each pass."""

_NOTHING_TO_WRITE: Final = OperationResult("applied")
_CANNOT_WITHDRAW: Final = OperationResult("rejected", CANNOT_WITHDRAW)


@dataclass(frozen=True, slots=True)
class _Write:
    """An achievement's write and the answer. It has no ``change`` if the account has the training already."""

    row: DeliveryRow
    change: TrainingChange | None
    result: OperationResult


class TrainingSync(SyncWorker):
    """Delivers one trust's achievements to its LMS, for people who already have an account."""

    def __init__(self, context: SyncContext) -> None:
        super().__init__(context)
        self._retrier = RefusalRetrier(self._vpd, "learning", self._site.learning)
        self._must_note_first_load = True
        self._is_uploaded = Capability.MANUAL_UPLOAD in self._trust.lms.learning_capabilities
        """Only then does ``competency`` follow up what was delivered."""

    async def run(self) -> int:
        """Process the next achievements and return their number."""
        rows = await self._load_pending()
        if not rows:
            return 0
        if await self._read_new_accounts(rows):
            return await self.run()
        await self._note_first_load(rows)
        if await self._has_waiting_corrections(rows):
            return len(rows)  # the next pass loads a batch without them
        async with self._work.reading() as connection:
            known = await delivery_store.load_known_training(connection, self._vpd, rows)
        withdrawals = await self._withdraw([row for row in rows if row.delivery.withdrawals], known)
        unsettled_people = _list_unsettled_people(withdrawals)
        today = self._work.clock.today()
        wanted = [row for row in rows if is_due(row, today) and row.person_id not in unsettled_people]
        results = [outcome.result for outcome in withdrawals]
        for kind in ("certification", "evidence"):
            results += await self._deliver([row for row in wanted if row.delivery.kind == kind], known)
        require_known(results)
        return len(rows)

    async def _load_pending(self) -> list[DeliveryRow]:
        """Return several batches of plain writes, or one batch if anything is to be withdrawn."""
        size = self._trust.lms.learning_rows
        batches = 1 if self._trust.lms.batch else min(MAX_BATCHES_PER_PASS, max(MAX_ROWS_PER_PASS // size, 1))
        now = self._work.clock.now()
        async with self._work.reading() as connection:
            rows = await delivery_store.load_pending_deliveries(connection, self._trust, now, batches * size)
        return rows[:size] if any(row.delivery.withdrawals for row in rows) else rows

    async def _deliver(self, rows: Sequence[DeliveryRow], known: KnownTraining) -> list[OperationResult]:
        """Write and record one batch after another, until an outcome is unknown."""
        size = self._trust.lms.learning_rows
        results = []
        for start in range(0, len(rows), size):
            writes = await self._write(rows[start : start + size], known)
            writes = await self._write_expired_as_evidence(writes, known)
            answered = [write for write in writes if write.result.status != "unknown"]
            await self._record_writes(answered)
            results += [write.result for write in writes]
            if len(answered) < len(writes):
                break
        return results

    async def _note_first_load(self, rows: Sequence[DeliveryRow]) -> None:
        if self._must_note_first_load and any(row.delivery.kind == "certification" for row in rows):
            async with self._work.engine.begin() as connection:
                await certification_store.note_first_load(connection, self._trust, self._work.clock.today())
            self._must_note_first_load = False

    async def _has_waiting_corrections(self, rows: Sequence[DeliveryRow]) -> bool:
        """Whether any correction must wait. It is asked first, so that neither half is made or recorded alone."""
        corrections = [row for row in rows if row.delivery.state == "wanted" and row.delivery.withdrawals]
        if not corrections:
            return False
        writes = [depend_on_certification(row).change for row in corrections]
        return bool(await self._context.holds.find_waiting(HoldKind.LMS_COMPLETIONS, writes))

    async def _read_new_accounts(self, rows: Sequence[DeliveryRow]) -> bool:
        """Return whether any account was read, so that its deliveries may have to wait."""
        driver: object = self._site.learning
        unread = {row.person_id for row in rows if not row.is_account_read}
        if not (unread and isinstance(driver, SupportsTrainingListing) and driver.lists_lms_completions):
            return False
        await read_new_accounts(self._context, driver, unread)
        return True

    async def _withdraw(self, rows: Sequence[DeliveryRow], known: KnownTraining) -> list[Outcome[TrainingChange]]:
        if not rows:
            return []
        owners = {row.person_id for row in rows if row.delivery.unconfirmed_withdrawals}
        for owner, completions in (await read_own_completions(self._context, owners)).items():
            known.explained[owner] |= completions
        changes = []
        for row in rows:
            changes += decide_withdrawals(self._vpd, row, known)
        if self._site.can_withdraw:
            admitted = await admit(self._context.holds, changes)
            waiting = {(change.person_id, change.key) for change in admitted.waiting}
            rows = [row for row in rows if (row.person_id, row.key) not in waiting]
            outcomes = await execute(self._context, admitted)
        else:  # nobody is asked to approve what cannot be done
            outcomes = [Outcome(change, _CANNOT_WITHDRAW) for change in changes]
        await self._record_withdrawals(rows, outcomes, known)
        return outcomes

    async def _record_withdrawals(
        self, rows: Sequence[DeliveryRow], outcomes: Sequence[Outcome[TrainingChange]], known: KnownTraining
    ) -> None:
        unsettled_people = _list_unsettled_people(outcomes)
        failures: defaultdict[DeliveryKey, dict[TrainingCopy, str]] = defaultdict(dict)
        for outcome in outcomes:
            change = outcome.change
            if not outcome.result.is_successful:
                failures[self._vpd, change.person_id, change.key][change.before] = outcome.result.code
        updates: dict[DeliveryKey, DeliveryUpdate] = {}
        async with self._work.unit() as uow:
            for row in rows:
                if row.person_id in unsettled_people:
                    continue
                key = self._get_key(row)
                refused, code = find_refused_withdrawals(row, failures[key], known)
                if code:
                    self._publish_refusal(uow, row, code)
                cleared = row.delivery.withdrawals - refused
                updates[key] = partial(record_withdrawals, cleared=cleared, refused=refused, code=code)
            await delivery_store.change_deliveries(uow.connection, updates)

    async def _write(
        self, rows: Sequence[DeliveryRow], known: KnownTraining, *, is_expired: bool = False
    ) -> list[_Write]:
        writes, changes = [], []
        for row in rows:
            change = decide_write(self._vpd, row, known, is_expired=is_expired)
            if change:
                changes.append(change)
            else:
                writes.append(_Write(row, None, _NOTHING_TO_WRITE))
        rows_by_key = {(row.person_id, row.key): row for row in rows}
        for outcome in await admit_and_execute(self._context, changes):
            row = rows_by_key[outcome.change.person_id, outcome.change.key]
            writes.append(_Write(row, outcome.change, outcome.result))
        return writes

    async def _write_expired_as_evidence(self, writes: Sequence[_Write], known: KnownTraining) -> list[_Write]:
        """Return the writes, with evidence in place of each certification that the LMS would expire at once."""
        expired = [write.row for write in writes if write.result.code in EXPIRED_CODES]
        fallbacks = await self._write(expired, known, is_expired=True)
        by_key = {self._get_key(write.row): write for write in fallbacks if write.result.status != "rejected"}
        return [by_key.get(self._get_key(write.row), write) for write in writes]

    async def _record_writes(self, writes: Sequence[_Write]) -> None:
        if not writes:
            return
        updates: dict[DeliveryKey, DeliveryUpdate] = {}
        async with self._work.unit() as uow:
            for write in writes:
                self._publish_write(uow, write)
                updates[self._get_key(write.row)] = partial(record_answer, write.row, write.change, write.result)
            await delivery_store.change_deliveries(uow.connection, updates)
            resolved = [write.row.delivery.code for write in writes if write.change and write.result.is_successful]
            await self._retrier.retry_resolved(uow.connection, resolved, self._work.clock.today())
            await self._schedule_searches(uow, writes)

    async def _schedule_searches(self, uow: UnitOfWork, writes: Sequence[_Write]) -> None:
        """Search for missing accounts tomorrow, not now, or the two sync passes could trigger each other endlessly."""
        if self._trust.lms.imports_accounts:
            return  # the import's result requeues the training
        missing = [write.row.person_id for write in writes if write.result.code == "unknown-account"]
        tomorrow = self._work.clock.today() + timedelta(days=1)
        await account_store.apply(uow.connection, self._vpd, Transition.SEARCH, missing, day=tomorrow)

    def _publish_write(self, uow: UnitOfWork, write: _Write) -> None:
        row = write.row
        if not write.result.is_successful:
            self._publish_refusal(uow, row, write.result.code)
        elif write.change and not row.key.startswith(RESTORE_KEY_PREFIX):
            event = events.CertificationDelivered(
                vpd=self._vpd,
                cause=NO_CAUSE,
                person_id=row.person_id,
                key=row.key,
                revision=row.delivery.revision,
                as_=get_written_kind(write.change),
            )
            uow.emit(event, row.person_id, row.key, row.delivery.revision, skips_own_queues=not self._is_uploaded)

    def _publish_refusal(self, uow: UnitOfWork, row: DeliveryRow, code: str) -> None:
        refusal_store.publish_refusal(uow, self._vpd, row.key, row.delivery.revision, code, row.delivery.code)

    def _get_key(self, row: DeliveryRow) -> DeliveryKey:
        return (self._vpd, row.person_id, row.key)


def _list_unsettled_people(outcomes: Sequence[Outcome[TrainingChange]]) -> set[str]:
    return {outcome.change.person_id for outcome in outcomes if outcome.result.status == "unknown"}
