"""Folds events into desired state. Events carry state and a revision, so the highest revision wins."""

from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from datetime import datetime
from functools import partial
from typing import Final, TypeVar

from services.outbound.holds.corrections import announce_withdrawn
from services.outbound.model.copies import DeliveryEvent
from services.outbound.store import desired_store
from services.outbound.store.accounts import account_store
from services.outbound.store.outcomes import news
from services.outbound.store.outdated_plan_store import mark_outdated
from services.outbound.store.schema import SCHEMA
from services.outbound.store.to_esr import confirmation_store, esr_record_store
from services.outbound.store.to_esr.confirmation_store import COMPLETION_EVENTS
from services.outbound.store.to_lms import catalogue_link_store, delivery_store, restore_store
from shared import events
from shared.config import TrustConfig
from shared.config.accounts import AccountPolicy
from shared.db.engine import autocommit
from shared.db.sequencing.barrier import BarrierStore
from shared.db.sequencing.sequencer import SEQUENCED_SERVICES
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events.month_ends import MonthHoldsRequested
from shared.messaging.message import Message

QUEUE: Final = "outbound.events"
BARRIER_JOB: Final = "gates"

_STREAMS_OF_PEOPLE: Final = ("feed", "trust")

EventT = TypeVar("EventT", bound=events.Event)

_Writer = tuple[Callable[..., Awaitable[None]], tuple[type[events.Event], ...]]

_PLANNED_EVENTS: Final[tuple[type[events.Event], ...]] = (
    events.PersonEvent,
    events.HierarchyChanged,
    events.TrainingHistoryChanged,
    events.CompletionAnswer,
    events.FileCompleted,
    *COMPLETION_EVENTS,
)
"""The events, besides achievements, that may change what a go-live plan lists."""


def _list_separate_writers(now: datetime) -> list[_Writer]:
    """Return the writers that run first, each in its own transaction.

    Each transaction locks a table's rows once and in key order, so workers and replicas cannot deadlock.
    """
    return [
        (confirmation_store.upsert_completions, COMPLETION_EVENTS),
        (restore_store.end_outdated, COMPLETION_EVENTS),
        (partial(confirmation_store.save_confirmations, now=now), (events.CompletionAnswer,)),
        (partial(confirmation_store.mark_overdue, now=now), (events.ConfirmationOverdue,)),
        (confirmation_store.save_file_confirmations, (events.CompletionFileAnswered,)),
        (confirmation_store.save_files_read, (events.FilesRead,)),  # after the confirmations that it vouches for
        (desired_store.upsert_mirrors, (events.CompetenceMirrored,)),
        (esr_record_store.save_deletions, (events.UnseenRecordDeleted,)),
        (catalogue_link_store.save_links, (events.CertificationsListed,)),
    ]


class OutboundHandlers:
    """Message handlers of the ``outbound`` service."""

    def __init__(
        self, work: UnitOfWorkFactory, policies: Mapping[str, AccountPolicy], trusts: Sequence[TrustConfig] = ()
    ) -> None:
        """``policies`` holds each trust's account policy, by VPD."""
        self._work = work
        self._policies = policies
        self._trusts = {trust.vpd: trust for trust in trusts}
        self.barrier = BarrierStore(SCHEMA, SEQUENCED_SERVICES)

    async def on_events(self, messages: Sequence[Message]) -> None:
        """Apply a batch of events to the desired state."""
        received = [events.decode(message.type, message.body) for message in messages if message.type in events.TYPES]
        completed = _of_type(received, events.FileCompleted)
        people = _of_type(received, events.PersonEvent)
        achievements = [event for event in received if isinstance(event, DeliveryEvent)]
        histories = _of_type(received, events.TrainingHistoryChanged)
        with_records = [history for history in histories if history.esr_records is not None]
        if with_records:
            async with self._work.engine.begin() as connection:
                await esr_record_store.save_shown(connection, with_records)
        for write, kinds in _list_separate_writers(self._work.clock.now()):
            matching = _of_type(received, *kinds)
            if matching:
                async with self._work.engine.begin() as connection:
                    await write(connection, matching)
        async with self._work.engine.begin() as connection:
            await desired_store.upsert_people(connection, people, self._policies)
            await desired_store.regroup_people(connection, people, self._policies)
            await desired_store.upsert_hierarchies(connection, _of_type(received, events.HierarchyChanged))
            await delivery_store.upsert_achievements(connection, achievements)
            # In the same transaction, because a new history releases deliveries that these events may cancel.
            await desired_store.upsert_training_history(connection, histories)
            await confirmation_store.requeue_for_people(connection, people)
            await self.barrier.record_received(connection, messages, completed)
        await news.note_events(self._work.engine, received, self._work.clock.today())
        if withdrawn := _of_type(received, events.CertificationWithdrawn):
            await announce_withdrawn(self._work, withdrawn)
        if completed:
            await self.open_barriers()
        await self._outdate_plans([*achievements, *_of_type(received, *_PLANNED_EVENTS)])
        for request in _of_type(received, MonthHoldsRequested):
            await self._publish_month_holds(request)

    async def _outdate_plans(self, received: Sequence[events.Event]) -> None:
        for vpd in {event.vpd for event in received}:
            if vpd in self._trusts and self._trusts[vpd].is_planning:
                async with autocommit(self._work.engine) as connection:
                    await mark_outdated(connection, vpd)

    async def _publish_month_holds(self, request: MonthHoldsRequested) -> None:
        from services.outbound.holds.month_holds import publish_holds  # noqa: PLC0415 - needed once a month

        if trust := self._trusts.get(request.vpd):
            await publish_holds(self._work, trust, request)

    async def open_barriers(self) -> int:
        """Open the barrier of each file whose last event any replica has received, and return their number."""
        async with autocommit(self._work.engine) as connection:
            opened, closed = await self.barrier.open_ready(connection, self._work.metrics)
            for vpd in sorted({file.vpd for file in opened if file.stream in _STREAMS_OF_PEOPLE}):
                await account_store.note_whole_file(connection, vpd, self._work.clock.today())
        waiting = Counter(file.vpd for file in closed)
        for vpd in self._policies:
            self._work.metrics.gates_waiting.labels(vpd).set(waiting[vpd])
        return len(opened)

    async def dead_letter_event(self, message: Message, queue: str, error: Exception) -> None:
        """Dead-letter an event that can never be handled, so that no barrier waits for it."""
        await self.barrier.dead_letter(self._work, message, queue, error)


def _of_type(received: Sequence[events.Event], *kinds: type[EventT]) -> list[EventT]:
    return [event for event in received if isinstance(event, kinds)]
