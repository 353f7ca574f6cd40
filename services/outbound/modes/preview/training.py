"""Lists the training that the night would write, withdraw or reset."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

from services.outbound.holds.gate import Admitted, admit
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.copies import DeliveryRow, KnownTraining
from services.outbound.model.keys import make_idnumber
from services.outbound.modes.preview.accounts import AccountPage
from services.outbound.rules.go_live.descriptions import Item, describe_training
from services.outbound.rules.to_lms.training import (
    EXPIRED_CODES,
    TrainingChange,
    decide_withdrawals,
    decide_write,
    is_due,
)
from services.outbound.store.to_lms import delivery_store
from services.outbound.sync.context import SyncWorker
from shared.lms.linking_port import CompletionPreview, SupportsCompletionPreview
from shared.lms.reset_port import ReadsResets
from shared.lms.writer_port import Certification, ListingUnsupportedError

_CERTIFIED: Final = CompletionPreview("certified")


@dataclass(slots=True)
class _Write:
    """An achievement's write, and what the LMS says that it would do with a certification."""

    row: DeliveryRow
    change: TrainingChange
    preview: CompletionPreview | None = None


@dataclass(frozen=True, slots=True)
class TrainingPage:
    """The changes to the training of a page of accounts."""

    accounts: AccountPage
    known: KnownTraining
    withdrawals: Admitted[TrainingChange]
    writes: Sequence[_Write]
    held_writes: Sequence[TrainingChange]


class TrainingPreview(SyncWorker):
    """Decides a page's training, asks the LMS about it, and describes it."""

    async def decide(self, accounts: AccountPage, holds: TrustHolds) -> TrainingPage:
        """Return the changes to the training in these accounts."""
        async with self._work.reading() as connection:
            rows = await delivery_store.load_due_deliveries(connection, self._vpd, accounts.with_account)
            merged = {person_id for person_id, decision in accounts.decisions.items() if decision.row.person.same_as}
            rows = [replace(row, is_merged=True) if row.person_id in merged else row for row in rows]
            known = await delivery_store.load_known_training(connection, self._vpd, rows)
        for person_id, handover in accounts.handovers.items():
            known.inherited[person_id] = list(handover.training)
        today = self._work.clock.today()
        withdrawals, writes = [], []
        for row in rows:
            if row.delivery.withdrawals:
                retired = decide_withdrawals(self._vpd, row, known)
                withdrawals += [change for change in retired if change.before in row.delivery.written]
            if not is_due(row, today):
                continue
            change = decide_write(self._vpd, row, known)
            if change:
                writes.append(_Write(row, change))
        admitted = await admit(holds, [write.change for write in writes])
        held = {(change.person_id, change.key) for change in admitted.waiting}
        writes = [write for write in writes if (write.row.person_id, write.row.key) not in held]
        return TrainingPage(accounts, known, await admit(holds, withdrawals), writes, admitted.waiting)

    async def ask_lms(self, page: TrainingPage) -> None:
        """Add the LMS's preview to each certification."""
        writes, certifications = [], []
        for write in page.writes:
            record = write.change.after
            if not isinstance(record, Certification):
                continue
            if write.row.person_id in page.accounts.handovers:
                record = replace(record, idnumber=self._get_key(page, write.row.person_id))
            writes.append(write)
            certifications.append(record)
        previews = [_CERTIFIED] * len(certifications)
        driver: object = self._site.learning
        if certifications and isinstance(driver, SupportsCompletionPreview):
            with suppress(ListingUnsupportedError):
                previews = await driver.preview_completions(certifications)
        for write, preview in zip(writes, previews, strict=True):
            write.preview = preview

    async def describe(self, page: TrainingPage) -> dict[str, list[Item]]:
        """Return the plan's items, by person ID."""
        items: defaultdict[str, list[Item]] = defaultdict(list)
        for change in page.withdrawals.changes:
            items[change.person_id] += describe_training(change)
        for change in (*page.withdrawals.waiting, *page.held_writes):
            items[change.person_id] += describe_training(change, is_held=True)
        for write in page.writes:
            items[write.row.person_id] += self._describe_write(write, page.known)
        await self._add_resets(page, items)
        return items

    def _describe_write(self, write: _Write, known: KnownTraining) -> Iterator[Item]:
        if not write.preview or write.preview.code not in EXPIRED_CODES:
            yield from describe_training(write.change, write.preview)
            return
        evidence = decide_write(self._vpd, write.row, known, is_expired=True)
        if evidence:
            yield from describe_training(evidence)

    async def _add_resets(self, page: TrainingPage, items: defaultdict[str, list[Item]]) -> None:
        """A course that training from ESR is about to complete is not reset."""
        driver: object = self._site.learning
        if not isinstance(driver, ReadsResets):
            return
        certified = [write.row for write in page.writes if write.preview and write.preview.outcome == "certified"]
        completed = {(row.person_id, row.content["certification"]) for row in certified}
        owners = {self._get_key(page, person_id): person_id for person_id in page.accounts.with_account}
        for reset in await driver.preview_resets(list(owners)):
            person_id = owners.get(reset.idnumber)
            if person_id and (person_id, reset.certification) not in completed:
                items[person_id].append(Item("reset", reset.certification, reset.completed_on))

    def _get_key(self, page: TrainingPage, person_id: str) -> str:
        """Return the key by which the LMS knows the account today."""
        handover = page.accounts.handovers.get(person_id)
        return handover.old_key if handover else make_idnumber(self._vpd, person_id)
