"""Divides the open dead letters into tasks, each for the team that can correct the record at its source."""

from __future__ import annotations

import re
from collections import defaultdict
from datetime import datetime, timedelta
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.dead_letters.explanation import Explanation, explain_record
from services.console.dead_letters.superseded import is_correction_recognised
from services.console.dead_letters.wording import describe_kind
from services.console.issue_store import MAX_COUNTED
from services.console.store import AnyRow, decode_current
from shared.codes import LmsCode
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.tasks import TaskCause, TaskItem
from shared.platform.erasure.rules import get_owner, read_fields

MAX_SEPARATE: Final = 20
"""More lines of one file than this with the same error have a common cause, which is not a typing error."""

_OWNERS: Final = {
    "person": Owner.HR,
    "assignment": Owner.HR,
    "post": Owner.HR,
    "competency_element": Owner.ESR,
    "completion": Owner.LEARNING,
    "certification": Owner.LEARNING,
    "non_staff": Owner.LEARNING,
}
_BAD_VALUE_CODES: Final = ("R1", "L1")


async def find_causes(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[TaskCause]:
    """Return a cause for each record, however many files repeat it, and one for each error that is widespread."""
    groups: dict[str, list[AnyRow]] = defaultdict(list)
    for row in await connection.execute(_OPEN, {"vpd": trust.vpd, "now": now}):
        groups[f"{row.cause} {_identify_error(trust.vpd, row)}"].append(row)
    return [_describe(trust.vpd, subject, rows) for subject, rows in groups.items()]


def _identify_error(vpd: str, row: AnyRow) -> str:
    if row.is_widespread or row.code == LmsCode.L113:
        return ""
    people = _list_people(vpd, row)
    if people and _OWNERS.get(row.type.partition(".")[0]) is Owner.HR:
        return f"{people[0]} {row.reason}"  # ESR repeats a value in each of the person's date slices
    return str(row.subject or row.id)


def _describe(vpd: str, subject: str, rows: list[AnyRow]) -> TaskCause:
    newest = rows[-1]
    cause = TaskCause(what=IssueKind.DEAD_LETTERS, code=newest.code, subject=subject, since=rows[0].first_at)
    explanation = explain_record(decode_current(newest), newest.code, newest.reason, (), is_edited=False)
    cause.meaning = f"{describe_kind(newest.type)} could not be applied: {_reword(newest.reason, explanation)}"
    if newest.code == LmsCode.L113:
        cause.owner = Owner.LEARNING
        cause.advice = LmsCode.L113.advice
    if newest.is_widespread or newest.code == LmsCode.L113:
        cause.number = len(rows)
        return cause
    cause.page = f"dead-letters/{newest.id}"
    cause.person_ids = _list_people(vpd, newest)
    if explanation.subject or explanation.wrong:
        subject = explanation.subject.removeprefix("Certification ")
        cause.items = [TaskItem(person_id="".join(cause.person_ids), subject=subject)]
    owner = _OWNERS.get(newest.type.partition(".")[0])
    if owner and newest.code.startswith(_BAD_VALUE_CODES):
        cause.owner = owner
        cause.advice = "Correct the record where it was entered."
    if cause.owner == Owner.HR:
        cause.advice = "Correct it in ESR. Until then, a starter may have no account, or a leaver keep theirs."
        cause.due = rows[0].first_at.astimezone(LONDON).date() + timedelta(days=1)
    if cause.advice and not is_correction_recognised(newest):
        cause.advice += " Then discard this failed record."
    return cause


def _reword(reason: str, explanation: Explanation) -> str:
    """Put ordinary words in place of the name of the column that is wrong."""
    for wrong in explanation.wrong:
        reason = re.sub(rf"^{re.escape(wrong.column)}\b", f"the {wrong.label}", reason)
    return reason


def _list_people(vpd: str, row: AnyRow) -> list[str]:
    person_id = get_owner(vpd, row.type, read_fields(decode_current(row)))
    # In a line whose columns have slipped, the field may hold a name or a birth date.
    return [person_id] if person_id.isdecimal() and row.code != "R111" else []


_OPEN: Final = text(f"""
SELECT id, type, code, reason, cause, subject, first_at, edited,
    count(*) OVER alike > {MAX_SEPARATE} AS is_widespread,
    CASE WHEN count(*) OVER alike <= {MAX_SEPARATE} OR row_number() OVER (alike ORDER BY first_at DESC, id DESC) = 1
        THEN message END AS message
FROM (SELECT * FROM console.dead_letters WHERE vpd = :vpd AND state = 'open'
    AND (hold_until IS NULL OR hold_until <= :now) ORDER BY first_at, id LIMIT {MAX_COUNTED}) letters
WINDOW alike AS (PARTITION BY file, cause) ORDER BY first_at, id
""")  # noqa: S608 - constants
