"""Records that may be the same person, in one trust or in several."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from sqlalchemy import ColumnElement

from services.people import issue_store
from services.people.features.records import build_commands
from services.people.schema import DUPLICATES, LINKS, UNLINKED_PLACEMENTS
from shared.contracts.attention.issues import IssueKind
from shared.db.conditions import one_of
from shared.platform.features.declaration import Feature
from shared.platform.service.component import Context
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    DataSubject,
    PersonalDataTable,
    by_person,
)
from shared.platform.task_causes import TaskQuery

if TYPE_CHECKING:
    from fastapi import APIRouter


def _in_pair(who: DataSubject) -> ColumnElement[bool]:
    return (one_of(DUPLICATES.c.person_id, who.person_ids)) | (one_of(DUPLICATES.c.other_person_id, who.person_ids))


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.people.api import add_duplicate_routes

    add_duplicate_routes(router, context.reader, context.share(build_commands))


FEATURE: Final = Feature(
    issues=(
        TaskQuery(IssueKind.DUPLICATES, issue_store.DUPLICATES),
        TaskQuery(IssueKind.PLACEMENTS, issue_store.PLACEMENTS),
        TaskQuery(IssueKind.LIST_CONFLICTS, issue_store.LIST_CONFLICTS),
    ),
    add_routes=_add_routes,
    personal_data=(
        PersonalDataTable(
            DUPLICATES, "records that may be the same person, and any decisions about them", KEPT_INDEFINITELY, _in_pair
        ),
        PersonalDataTable(
            LINKS, "records in other trusts that are or may be the same person", KEPT_INDEFINITELY, by_person(LINKS)
        ),
        PersonalDataTable(
            UNLINKED_PLACEMENTS,
            "why a placement is not linked to the employer's record",
            KEPT_WHILE_CURRENT,
            by_person(UNLINKED_PLACEMENTS),
        ),
    ),
)
