"""Folds events into desired state. Events carry state and a revision, so the highest revision wins."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Final, get_args

from services.outbound.holds.corrections import announce_withdrawn
from services.outbound.model.copies import DeliveryEvent
from services.outbound.store import event_store
from services.outbound.store.accounts import account_store
from services.outbound.store.event_store import select_type
from services.outbound.store.outcomes import news
from services.outbound.store.outdated_plan_store import mark_outdated
from services.outbound.store.schema import SCHEMA
from services.outbound.store.to_esr.confirmation_store import COMPLETION_EVENTS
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

_PLANNED_EVENTS: Final[tuple[type[events.Event], ...]] = (
    events.PersonEvent,
    events.HierarchyChanged,
    events.TrainingHistoryChanged,
    events.CompletionAnswer,
    events.FileCompleted,
    *COMPLETION_EVENTS,
    *get_args(DeliveryEvent),
)
"""The events that may change what a go-live plan lists."""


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
        completed = select_type(received, events.FileCompleted)
        for write, matching in event_store.list_first_writes(received, self._work.clock.now()):
            async with self._work.engine.begin() as connection:
                await write(connection, matching)
        async with self._work.engine.begin() as connection:
            await event_store.save_for_lms(connection, received, self._policies)
            await self.barrier.record_received(connection, messages, completed)
        await news.note_events(self._work.engine, received, self._work.clock.today())
        if withdrawn := select_type(received, events.CertificationWithdrawn):
            await announce_withdrawn(self._work, withdrawn)
        if completed:
            await self.open_barriers()
        await self._outdate_plans(select_type(received, *_PLANNED_EVENTS))
        for request in select_type(received, MonthHoldsRequested):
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
