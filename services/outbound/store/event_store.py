"""Says how each kind of event is stored as desired state."""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from datetime import datetime
from functools import partial
from typing import Any, TypeVar

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.copies import DeliveryEvent
from services.outbound.store import desired_store
from services.outbound.store.desired_store import Policies
from services.outbound.store.to_esr import confirmation_store, esr_record_store
from services.outbound.store.to_esr.confirmation_store import COMPLETION_EVENTS
from services.outbound.store.to_lms import catalogue_link_store, delivery_store, restore_store
from shared import events

EventT = TypeVar("EventT", bound=events.Event)
_Write = Callable[[AsyncConnection, Any], Awaitable[None]]


def select_type(received: Sequence[events.Event], *kinds: type[EventT]) -> list[EventT]:
    """Return the events of some types."""
    return [event for event in received if isinstance(event, kinds)]


def list_first_writes(received: Sequence[events.Event], now: datetime) -> Iterator[tuple[_Write, Sequence[object]]]:
    """Yield the writes that come first, each with its events. A handler gives each a transaction of its own.

    Each transaction then locks a table's rows once and in key order, so workers and replicas cannot deadlock.
    """
    histories = select_type(received, events.TrainingHistoryChanged)
    if with_records := [history for history in histories if history.esr_records is not None]:
        yield esr_record_store.save_shown, with_records
    writes: list[tuple[_Write, tuple[type[events.Event], ...]]] = [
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
    for write, kinds in writes:
        if matching := select_type(received, *kinds):
            yield write, matching


async def save_for_lms(connection: AsyncConnection, received: Sequence[events.Event], policies: Policies) -> None:
    """Store the people and their training, which comes after the first writes."""
    people = select_type(received, events.PersonEvent)
    achievements = [event for event in received if isinstance(event, DeliveryEvent)]
    await desired_store.upsert_people(connection, people, policies)
    await desired_store.regroup_people(connection, people, policies)
    await desired_store.upsert_hierarchies(connection, select_type(received, events.HierarchyChanged))
    await delivery_store.upsert_achievements(connection, achievements)
    # In the same transaction, because a new history releases deliveries that these events may cancel.
    await desired_store.upsert_training_history(connection, select_type(received, events.TrainingHistoryChanged))
    await confirmation_store.requeue_for_people(connection, people)


async def store_events(
    connection: AsyncConnection, received: Sequence[events.Event], policies: Policies, now: datetime
) -> None:
    """Make all the writes in one transaction."""
    for write, matching in list_first_writes(received, now):
        await write(connection, matching)
    await save_for_lms(connection, received, policies)
