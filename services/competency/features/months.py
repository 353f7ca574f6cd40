"""Closes each month's figures, and makes the board pack from them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.competency.reporting import issue_store
from services.competency.schema import FIGURE_IMPORTS, MONTH_PEOPLE
from shared.config import TrustConfig
from shared.platform.features.declaration import Feature, NightlyStep
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase
from shared.platform.subject_access import PersonalDataTable, by_person

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.competency.reporting.month_closing.closer import MonthCloser


def _build_closer(context: Context) -> MonthCloser:
    from services.competency.reporting.month_closing.closer import MonthCloser

    return MonthCloser(context.work, context.config)


def _build_parts(context: Context) -> Parts:
    from services.competency.reporting.month_closing.closer import JOB as CLOSE_JOB

    closer = context.share(_build_closer)
    task = BackgroundTask(
        CLOSE_JOB, closer.run, closer.get_waiting, seldom=True, phase=Phase.CONCLUDE, when=closer.get_condition
    )
    return Parts(jobs=(task,))


def _schedule_month_end(_: TrustConfig) -> Step:
    return Step("month-end", "23:00", "each", only_month_ends=True, late_minutes=60)


def _build_month_end(context: Context) -> ScheduledTask:
    return context.share(_build_closer).scheduled_task


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.competency.reporting.board.api import add_board_routes
    from services.competency.reporting.month_closing.api import add_month_routes

    add_board_routes(router, context)
    add_month_routes(router, context)


FEATURE: Final = Feature(
    build_parts=_build_parts,
    steps=(NightlyStep(_schedule_month_end, _build_month_end),),
    issues=(issue_store.MONTH_NOT_CLOSED, issue_store.MONTH_IN_DOUBT),
    add_routes=_add_routes,
    typed_text=(FIGURE_IMPORTS.c.months,),
    personal_data=(
        PersonalDataTable(
            MONTH_PEOPLE,
            "posts and training on a month's last day",
            "until the month is counted",
            by_person(MONTH_PEOPLE),
        ),
    ),
)
