"""Folds events into desired state. Events carry state and a revision, so the highest revision wins."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Final, TypeVar

from services.outbound import desired
from services.outbound.gates import Gatekeeper
from services.outbound.towards_esr import notes
from shared import events
from shared.config.accounts import AccountPolicy
from shared.db.unit import Work
from shared.messaging.message import Message

QUEUE: Final = "outbound.events"

Kind = TypeVar("Kind", bound=events.Event)

_APART: Final[tuple[tuple[Callable[..., Awaitable[None]], tuple[type[events.Event], ...]], ...]] = (
    (notes.note_wanted, notes.WANTED),
    (notes.note_answers, (events.CompletionAnswer,)),
    (notes.note_overdue, (events.ConfirmationOverdue,)),
    (notes.note_file_answers, (events.CompletionFileAnswered,)),
    (desired.note_mirrors, (events.CompetenceMirrored,)),
    (desired.redeliver_to_others, (events.PersonEvent,)),
)
"""Writers that run first, each in its own transaction.

Each transaction locks a table's rows once and in key order, so workers and replicas cannot deadlock.
"""


class OutboundHandlers:
    """Message handlers of the ``outbound`` service."""

    def __init__(self, work: Work, policies: Mapping[str, AccountPolicy]) -> None:
        """``policies`` holds each trust's account policy, by VPD."""
        self._work = work
        self._policies = policies
        self.gates = Gatekeeper(work, policies)

    async def on_events(self, messages: Sequence[Message]) -> None:
        """Fold a batch of events into desired state."""
        said = [events.decode(one.type, one.body) for one in messages if one.type in events.TYPES]
        completed = _of(said, events.FileCompleted)
        for note, kinds in _APART:
            if found := _of(said, *kinds):
                async with self._work.engine.begin() as connection:
                    await note(connection, found)
        async with self._work.engine.begin() as connection:
            await desired.note_people(connection, _of(said, events.PersonEvent), self._policies)
            await desired.note_hierarchies(connection, _of(said, events.HierarchyChanged))
            await desired.note_achievements(connection, _of(said, events.AchievementEvent, events.CompetenceWithdrawn))
            await notes.look_again(connection, _of(said, events.PersonEvent))
            await self.gates.heard.note(connection, messages, completed)
        if completed:
            await self.gates.open()

    async def give_up(self, message: Message, queue: str, error: Exception) -> None:
        """Dead-letter an event that can never be handled, so that no barrier waits for it."""
        await self.gates.heard.give_up(self._work, message, queue, error)


def _of(said: Sequence[events.Event], *kinds: type[Kind]) -> list[Kind]:
    return [event for event in said if isinstance(event, kinds)]
