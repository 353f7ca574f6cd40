"""Finds the records that an erasure covers, and erased people whom a restore has brought back."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from services.people import issue_store
from services.people.features.records import build_handlers
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Erasure, Feature, IssueQuery
from shared.platform.service.component import Context

if TYPE_CHECKING:
    from fastapi import APIRouter


def _build_erasure(context: Context) -> Erasure:
    from services.people.erasure.action import erase_people, inspect_erasure

    return Erasure(partial(erase_people, context.share(build_handlers).deriver, context.clock), inspect_erasure)


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.people.erasure.api import add_erasure_routes

    add_erasure_routes(router, context.reader, context.work.engine, context.clock)


FEATURE: Final = Feature(
    issues=(IssueQuery(IssueKind.ERASURE_RECORD, issue_store.ERASURE_RECORD),),
    add_routes=_add_routes,
    build_erasure=_build_erasure,
)
