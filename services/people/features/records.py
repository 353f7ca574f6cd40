"""Stores what ESR says about people, and derives who is an applicant, an employee or a leaver."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

from services.people.schema import DELETIONS, FACTS, PEOPLE, REDERIVE_QUEUE
from shared.common.json_types import Json
from shared.platform.features.declaration import Feature, NightlyStep, StatusPart, StatusRequest
from shared.platform.scheduler.tasks import ScheduledTask, at_midnight, create_new_day_task
from shared.platform.service.component import BackgroundTask, Context, Parts
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    PersonalDataTable,
    by_deleted_key,
    by_owner,
    by_person,
)

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.people.commands import PeopleCommands
    from services.people.handlers import PeopleHandlers
    from services.people.projection import PersonProjector
    from shared import events
    from shared.messaging.message import Message

_FACTS_DESCRIPTION: Final = (
    "data from ESR and the trust's own lists, with the file and line that last supplied each item"
)
_OTHER_STREAMS: Final = ("lms", "trust")
"""The streams whose files say nothing of ESR's people."""


def build_handlers(context: Context) -> PeopleHandlers:
    """Build the handlers, whose deriver the other features use."""
    from services.people.handlers import PeopleHandlers

    return PeopleHandlers(context.work, context.config)


def build_projector(context: Context) -> PersonProjector:
    """Build what derives people for another day than today."""
    from services.people.projection import PersonProjector

    return PersonProjector(context.share(build_handlers).deriver, context.clock)


def build_commands(context: Context) -> PeopleCommands:
    """Build the operators' actions."""
    from services.people.commands import PeopleCommands

    return PeopleCommands(context.work, context.share(build_handlers).deriver)


def _build_parts(context: Context) -> Parts:
    from services.people import handlers, minimiser
    from services.people.republish import PUBLISHERS
    from shared.messaging.consumer import Consumer
    from shared.platform.bundles import unchanged_filter
    from shared.platform.features.assembly import build_screen

    people = context.share(build_handlers)
    on_records = context.share(build_screen).for_records(people.on_records)
    bundles = unchanged_filter.UnchangedRecordFilter("people", context.work)
    return Parts(
        consumers=(
            Consumer(context.broker, handlers.QUEUE, on_records, context.work.dead_letter, lanes=context.lanes),
            Consumer(context.broker, minimiser.QUEUE, _build_event_handler(context), context.work.dead_letter),
            Consumer(
                context.broker,
                handlers.BUNDLES_QUEUE,
                bundles.on_bundles,
                bundles.handle_failure,
                batch=unchanged_filter.BUNDLES_PER_BATCH,
            ),
        ),
        jobs=(BackgroundTask("tick", people.tick, when=people.get_tick_condition),),
        publishers=PUBLISHERS,
    )


def _build_event_handler(context: Context) -> Callable[[Sequence[Message]], Awaitable[None]]:
    from services.people import minimiser
    from shared import events

    minimise = minimiser.Minimiser(context.work, context.share(build_handlers).deriver).on_events

    async def on_events(messages: Sequence[Message]) -> None:
        received = [events.decode(message.type, message.body) for message in messages]
        for event in received:
            if isinstance(event, events.FileCompleted) and event.cause.stream not in _OTHER_STREAMS:
                await context.share(build_handlers).settle_scope(event.vpd, event.cause.file_no)
        await minimise(received)
        for event in received:
            if isinstance(event, events.MonthStaffRequested):
                await _publish_month_staff(context, event)
            elif isinstance(event, events.MergeRequested):
                await context.share(build_commands).merge_linked(event)
            elif isinstance(event, events.FullFileApplied):
                await _end_omitted(context, event)

    return on_events


async def _end_omitted(context: Context, event: events.FullFileApplied) -> None:
    from services.people.omissions import end_omitted

    async with context.work.unit() as uow:
        await end_omitted(uow, event)


async def _publish_month_staff(context: Context, request: events.MonthStaffRequested) -> None:
    from services.people.month_staff import publish_staff

    people = context.share(build_handlers)
    while await people.tick(request.vpd):  # a hire's training is parked until the hire is published
        pass
    await publish_staff(context.work, context.share(build_projector), request)


def _build_new_day(context: Context) -> ScheduledTask:
    from services.people import handlers

    people = context.share(build_handlers)
    return create_new_day_task(people.tick, context.work.prune_counters, handlers.HAS_DAILY_WORK)


async def _count_people(request: StatusRequest) -> Json:
    from services.people import store

    return {"people": await store.count_by_state(request.connection, request.vpd)}


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.people.api import add_people_routes
    from services.people.projection_api import add_projection_routes
    from shared.platform.stored_records import add_stored_records_route
    from shared.platform.superseded_lines import add_superseded_route, has_newer_fact

    add_people_routes(router, context.reader)
    add_superseded_route(router, context.work, partial(has_newer_fact, context.work.service))
    add_stored_records_route(router, context.reader, context.work.service)
    add_projection_routes(router, context.reader, context.share(build_projector), context.clock)


FEATURE: Final = Feature(
    build_parts=_build_parts,
    steps=(NightlyStep(at_midnight, _build_new_day),),
    status=(StatusPart(_count_people),),
    add_routes=_add_routes,
    personal_data=(
        PersonalDataTable(FACTS, _FACTS_DESCRIPTION, KEPT_INDEFINITELY, by_owner(FACTS)),
        PersonalDataTable(DELETIONS, "data that ESR has deleted", KEPT_INDEFINITELY, by_deleted_key(DELETIONS, FACTS)),
        PersonalDataTable(
            PEOPLE,
            "the person's current status, derived from that data",
            KEPT_WHILE_CURRENT,
            by_person(PEOPLE),
            ("identity",),
        ),
        PersonalDataTable(
            REDERIVE_QUEUE,
            "a queue entry to recalculate the person's status",
            "for a few seconds",
            by_person(REDERIVE_QUEUE),
        ),
    ),
)
