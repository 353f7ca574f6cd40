"""Translates training between ESR and the LMS."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from services.competency.schema import (
    ANSWERS,
    DECISIONS,
    DELETIONS,
    FACTS,
    FORMER_NUMBERS,
    PEOPLE,
    REDERIVE_QUEUE,
    SHARED_UPDATES,
    SUPERSEDED_RECORDS,
)
from services.competency.training.store import summary
from shared.common.json_types import Json
from shared.platform.features.declaration import Erasure, Feature, NightlyStep, StatusPart, StatusRequest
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

    from services.competency.handlers import CompetencyHandlers

_FACTS_DESCRIPTION: Final = "training data from ESR and the LMS, with the file and line that last supplied each item"


def build_handlers(context: Context) -> CompetencyHandlers:
    """Build the handlers, which serve every feature because they share the service's queues."""
    from services.competency.handlers import CompetencyHandlers

    return CompetencyHandlers(context.work, context.config)


def _build_parts(context: Context) -> Parts:
    from services.competency import handlers
    from services.competency.training.decisions.republish import build_publishers
    from shared.messaging.consumer import Consumer
    from shared.platform.bundles import unchanged_filter
    from shared.platform.features.assembly import build_screen

    competency = context.share(build_handlers)
    screen = context.share(build_screen)
    on_records = screen.for_records(competency.on_records)
    on_events = screen.for_events(competency.on_events)
    bundles = unchanged_filter.UnchangedRecordFilter("competency", context.work)
    create_consumer = partial(Consumer, context.broker, lanes=context.lanes)
    return Parts(
        consumers=(
            create_consumer(handlers.RECORDS_QUEUE, on_records, context.work.dead_letter),
            create_consumer(
                handlers.BUNDLES_QUEUE,
                bundles.on_bundles,
                bundles.handle_failure,
                batch=unchanged_filter.BUNDLES_PER_BATCH,
            ),
            create_consumer(handlers.EVENTS_QUEUE, on_events, competency.dead_letter_event),
        ),
        jobs=(BackgroundTask("tick", competency.tick, when=competency.get_tick_condition),),
        publishers=build_publishers(competency.deriver),
    )


def _build_new_day(context: Context) -> ScheduledTask:
    from services.competency import handlers

    competency = context.share(build_handlers)
    return create_new_day_task(competency.tick, competency.prune, handlers.HAS_DAILY_WORK)


async def _count_decisions(request: StatusRequest) -> Json:
    return {"decisions": await summary.count_by_verdict(request.connection, request.vpd)}


async def _list_parked(request: StatusRequest) -> Json:
    parked = await summary.list_parked(request.connection, request.vpd)
    return {"parked": [record.to_json() for record in parked]}


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.competency.training.decisions.api import add_decision_routes
    from services.competency.training.employee_numbers.store import is_superseded_for_holder
    from services.competency.training.store.definitions import LIST_STATES
    from shared.contracts.feeds.stored_records import DEFINITION_STATES
    from shared.platform.stored_records import add_stored_records_route
    from shared.platform.superseded_lines import add_superseded_route

    add_decision_routes(router, context.reader)
    add_superseded_route(router, context.work, is_superseded_for_holder)
    add_stored_records_route(router, context.reader, context.work.service, **{DEFINITION_STATES: LIST_STATES})


def _build_erasure(context: Context) -> Erasure:
    from services.competency.training.decisions.erasure_store import erase_people

    return Erasure(erase_people)


FEATURE: Final = Feature(
    build_parts=_build_parts,
    steps=(NightlyStep(at_midnight, _build_new_day),),
    status=(StatusPart(_count_decisions), StatusPart(_list_parked, summary.HAS_PARKED, {"parked": []})),
    add_routes=_add_routes,
    personal_data=(
        PersonalDataTable(FACTS, _FACTS_DESCRIPTION, KEPT_INDEFINITELY, by_owner(FACTS)),
        PersonalDataTable(
            DELETIONS, "data that was deleted at its source", KEPT_INDEFINITELY, by_deleted_key(DELETIONS, FACTS)
        ),
        PersonalDataTable(PEOPLE, "the person's status, as needed for training", KEPT_WHILE_CURRENT, by_person(PEOPLE)),
        PersonalDataTable(
            DECISIONS, "how each training record was treated, and why", KEPT_WHILE_CURRENT, by_person(DECISIONS)
        ),
        PersonalDataTable(
            FORMER_NUMBERS, "hashes of earlier employee numbers", KEPT_INDEFINITELY, by_person(FORMER_NUMBERS)
        ),
        PersonalDataTable(
            ANSWERS, "ESR's confirmations of the completions sent to it", KEPT_INDEFINITELY, by_person(ANSWERS)
        ),
        PersonalDataTable(
            SUPERSEDED_RECORDS,
            "records that ESR need not hold as they were sent",
            KEPT_INDEFINITELY,
            by_person(SUPERSEDED_RECORDS),
        ),
        PersonalDataTable(
            REDERIVE_QUEUE,
            "a queue entry to recalculate the person's training",
            "for a few seconds",
            by_person(REDERIVE_QUEUE),
        ),
        PersonalDataTable(
            SHARED_UPDATES,
            "a note that training on another of the person's records has changed",
            "until the current file is processed",
            by_person(SHARED_UPDATES),
        ),
    ),
    build_erasure=_build_erasure,
)
