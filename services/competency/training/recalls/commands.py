"""Opens, decides and undoes recalls. A decision only changes rulings and queues their people for derivation."""

from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import replace
from datetime import date
from typing import Literal

from services.competency.training.recalls import store
from services.competency.training.recalls.entries import RecallEntry, choose_entries, compute_checksum
from services.competency.training.recalls.opening import (
    find_competence_ids,
    save_recall,
    select_entries,
)
from services.competency.training.recalls.refusals import find_refusal
from services.competency.training.recalls.selection import Criteria
from services.competency.training.store import queue
from services.competency.training.store.definitions import load_definitions
from services.competency.versioning.store import MAPPINGS
from shared.audit.scope import note_people
from shared.config import BridgeConfig
from shared.contracts.lms.approvals import DecidedHold, HoldDecision
from shared.contracts.training import recalls as contract
from shared.contracts.training.recalls import Recall, RecallRequest, Selection
from shared.db.engine import Connection
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.network.service_client import ServiceClient

Recount = Callable[[Connection, str, date, date], Awaitable[None]]
"""Has a trust's reports counted again, from the day of the earliest training that changed until today."""


class RecallCommands:
    """Changes a trust's recalls. Each method raises DecisionError if it cannot, and has then changed nothing."""

    def __init__(self, work: UnitOfWorkFactory, config: BridgeConfig, client: ServiceClient, recount: Recount) -> None:
        self._work = work
        self._config = config
        self._client = client
        self._recount = recount

    async def open(self, vpd: str, request: RecallRequest) -> Recall:
        """Store the selected training, to wait for approval."""
        _check_selection(request)
        criteria = await self._resolve(vpd, request)
        async with self._work.reading() as connection:
            entries = await select_entries(connection, vpd, criteria)
        if not entries:
            raise DecisionError(
                "no training matches the selection, or it has been recalled already. Check the dates, the spelling "
                "and the capitals, and give a file's name without its folder"
            )
        now = self._work.clock.now()
        async with self._work.engine.begin() as connection:
            await self._check_recallable(connection, vpd, request, entries)
            number = await save_recall(connection, vpd, request, entries, who=request.who, why=request.why, at=now)
            return await store.require_recall(connection, vpd, number)

    async def decide(
        self, vpd: str, number: int, verdict: Literal["approve", "reject"], decision: HoldDecision
    ) -> DecidedHold:
        """Approve or reject the records that were shown with the checksum, or some of them."""
        async with self._work.engine.begin() as connection:
            await MAPPINGS.lock_exclusive(connection, vpd)
            recall = await store.require_recall(connection, vpd, number)
            entries = await store.load_entries(connection, vpd, number)
            chosen = choose_entries(entries, "waiting", decision.only)
            if decision.checksum != compute_checksum(number, entries):
                raise DecisionError("the records that wait have another checksum. Review them again before you decide")
            if verdict == "approve":
                await self._check_recallable(connection, vpd, Selection.model_validate(recall.selection), chosen)
                await store.set_state(connection, vpd, number, chosen, "approved")
                await self._queue_effects(connection, vpd, chosen)
            else:
                await store.set_state(connection, vpd, number, chosen, "rejected")
        note_people(entry.person_id for entry in chosen)
        waiting = recall.waiting - len(chosen)
        return DecidedHold(id=recall.hold_id, decision=verdict, decided=len(chosen), waiting=waiting, plan=None)

    async def undo(self, vpd: str, number: int, only: Collection[str]) -> Recall:
        """Let the recalled records, or some of them, count again."""
        async with self._work.engine.begin() as connection:
            await MAPPINGS.lock_exclusive(connection, vpd)
            await store.require_recall(connection, vpd, number)
            chosen = choose_entries(await store.load_entries(connection, vpd, number), "approved", only)
            await store.set_state(connection, vpd, number, chosen, "undone")
            note_people(entry.person_id for entry in chosen)
            await self._queue_effects(connection, vpd, chosen)
            return await store.require_recall(connection, vpd, number)

    async def list_keys(self, vpd: str, number: int) -> set[str]:
        """Return the keys of a recall's records."""
        async with self._work.reading() as connection:
            await store.require_recall(connection, vpd, number)
            return {entry.key for entry in await store.load_entries(connection, vpd, number)}

    async def _queue_effects(self, connection: Connection, vpd: str, entries: Sequence[RecallEntry]) -> None:
        await queue.enqueue_people(connection, {(vpd, entry.person_id) for entry in entries})
        days = [date.fromisoformat(entry.record.day) for entry in entries if entry.record.day]
        if days:
            await self._recount(connection, vpd, min(days), self._work.clock.today())

    async def _check_recallable(
        self, connection: Connection, vpd: str, selection: Selection, entries: Sequence[RecallEntry]
    ) -> None:
        if refusal := await find_refusal(connection, self._config, vpd, selection, entries, self._work.clock.today()):
            raise DecisionError(refusal)

    async def _resolve(self, vpd: str, selection: Selection) -> Criteria:
        criteria = Criteria(
            course=selection.course or "",
            basis=selection.basis or "",
            is_sent_unasked=bool(selection.sent),
            origin=selection.origin or "",
        )
        if selection.competence and selection.certification:
            async with self._work.reading() as connection:
                definitions = await load_definitions(connection, vpd, self._config.get_framework(vpd))
            competence_ids = find_competence_ids(selection.competence, definitions)
            criteria = replace(criteria, competence_ids=competence_ids, certification=selection.certification)
        name = selection.file
        if name:
            sent = await self._client.call(contract.LIST_SENT.at(vpd), name=name)
            if sent:
                criteria = replace(criteria, sent={(item.person_id, item.key) for item in sent})
                name = None
        if name or selection.since:
            operation = contract.LIST_FILE_NUMBERS.at(vpd)
            numbers = await self._client.call(operation, name=name, since=selection.since, until=selection.until)
            criteria = replace(criteria, files={source: set(found) for source, found in numbers.items()})
        return criteria


def _check_selection(selection: Selection) -> None:
    if bool(selection.competence) != bool(selection.certification):
        raise DecisionError("a mapping needs both its competence and its certification. Or select a course instead")
    if selection.until and not (selection.since and selection.since <= selection.until):
        raise DecisionError("a period needs a first day, which is not after its last")
    if not any(
        (selection.competence, selection.course, selection.basis, selection.sent, selection.file, selection.since)
    ):
        raise DecisionError("select the training by a mapping, a course, a basis, a file or a period of arrival")
