"""Gives each trust tables for its warehouse, and a feed of their changes."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from sqlalchemy import ColumnElement

from services.console.schema import FEED, TABLE_ROWS
from shared.platform.features.declaration import Erasure, Feature
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase
from shared.platform.subject_access import DataSubject, PersonalDataTable, by_person
from shared.warehouse.packing import unpack_stored

if TYPE_CHECKING:
    from fastapi import APIRouter


def _build_parts(context: Context) -> Parts:
    trusts = [trust for trust in context.config.trusts if trust.makes_tables(is_embedded=context.embedded)]
    if not trusts:
        return Parts()
    from services.console.warehouse.maker import TableMaker

    maker = TableMaker(context, trusts)
    task = BackgroundTask(
        "make-tables", maker.run, maker.get_waiting, seldom=True, phase=Phase.REPORT, when=maker.get_condition
    )
    return Parts(jobs=(task,))


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.console.warehouse.api import add_warehouse_routes

    add_warehouse_routes(router, context)


def _build_erasure(context: Context) -> Erasure:
    from services.console.warehouse.saving import erase_people

    return Erasure(partial(erase_people, context.clock))


def _matches_events(subject: DataSubject) -> ColumnElement[bool]:
    """The event of an erasure has only the person ID, and stays for readers that have yet to hear of it."""
    return by_person(FEED)(subject) & (FEED.c.type != "PersonErased")


FEATURE: Final = Feature(
    build_parts=_build_parts,
    add_routes=_add_routes,
    build_erasure=_build_erasure,
    personal_data=(
        PersonalDataTable(
            TABLE_ROWS,
            "the person's rows in the tables for the trust's own reports",
            "for 35 days, and as at each month's end until the person is erased",
            by_person(TABLE_ROWS),
            excluded_columns=("stamp",),
            read_row=unpack_stored,
        ),
        PersonalDataTable(
            FEED,
            "what the trust's own systems were told about the person",
            "for 35 days, and the last event until the person is erased",
            _matches_events,
        ),
    ),
)
