"""Withdraws the training that the bridge wrote to accounts, and makes it pending again."""

from collections.abc import Collection, Mapping
from functools import partial

from services.outbound.desired_state import make_idnumber
from services.outbound.learning import copies, pending, store
from services.outbound.learning.pending import DeliveryRow
from services.outbound.mergers.training import add_inherited_certifications
from services.outbound.reverting.accounts import report_failures
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import TrainingCopy
from shared.lms.writer_port import Certification, Evidence, Learning, OperationResult, SupportsWithdrawal

EarlierCopies = Mapping[tuple[str, str], Collection[TrainingCopy]]
"""The copies that each delivery had before, by person ID and key."""


async def revert_training(
    work: UnitOfWorkFactory, vpd: str, driver: Learning | None, owners: Collection[str], earlier: EarlierCopies | None
) -> None:
    """Withdraw the copies that the deliveries in ``earlier`` have gained. Raises LmsBusyError.

    With None, the accounts are being unlinked: all copies are withdrawn, and any that must stay are forgotten.
    """
    async with work.reading() as connection:
        rows = await pending.load_written_deliveries(connection, vpd, owners)
        own = await pending.load_lms_completions(connection, vpd, owners)
        await add_inherited_certifications(connection, vpd, owners, own)
    gained = [
        (row, row.delivery.written.difference(earlier[row.person_id, row.key] if earlier else ()))
        for row in rows
        if earlier is None or (row.person_id, row.key) in earlier
    ]
    items = [(row, copy) for row, written in gained for copy in sorted(written - own[row.person_id])]
    results = await _withdraw(vpd, driver, items)
    report_failures(vpd, results)
    stayed = {
        (row.person_id, row.key, copy)
        for (row, copy), result in zip(items, results, strict=True)
        if earlier is not None and not result.is_successful
    }
    changes: dict[store.DeliveryKey, store.Change] = {
        (vpd, row.person_id, row.key): partial(copies.record_reversal, withdrawn=withdrawn)
        for row, written in gained
        if (withdrawn := frozenset(copy for copy in written if (row.person_id, row.key, copy) not in stayed))
    }
    async with work.engine.begin() as connection:
        await store.change_deliveries(connection, changes)


async def _withdraw(vpd: str, driver: object, items: list[tuple[DeliveryRow, TrainingCopy]]) -> list[OperationResult]:
    """Withdraw copies. Sorts ``items`` into the order of the results."""
    if not isinstance(driver, SupportsWithdrawal):
        return [OperationResult("rejected", copies.CANNOT_WITHDRAW)] * len(items)
    # Newest first, so that each withdrawal brings back the state that its write had replaced.
    items.sort(key=lambda item: (bool(item[1].certification), item[1].completed_on), reverse=True)
    certifications = [
        Certification(make_idnumber(vpd, row.person_id), copy.certification, copy.completed_on, "")
        for row, copy in items
        if copy.certification
    ]
    evidence = [
        Evidence(make_idnumber(vpd, row.person_id), row.key, row.content["competence_name"], copy.completed_on, "")
        for row, copy in items
        if not copy.certification
    ]
    return [
        *(await driver.withdraw_completion(certifications) if certifications else ()),
        *(await driver.withdraw_evidence(evidence) if evidence else ()),
    ]
