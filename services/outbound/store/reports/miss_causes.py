"""Gives the list of tasks its consequences: who misses an outcome, and from when."""

from datetime import date, datetime, timedelta
from typing import Any, Final

from sqlalchemy import Row, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.outcomes.reports import UNCOUNTED_WORK
from services.outbound.store.schema import OUTCOME_MISSES
from shared.config import TrustConfig
from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import MissDetail, MissReason, Outcome, describe_miss
from shared.contracts.attention.tasks import TaskCause

_WEEK: Final = timedelta(days=7)
_RECENT: Final = timedelta(days=30)

_BY_DETAIL: Final[dict[str, dict[str, str]]] = {
    MissDetail.NOT_HIRED: {
        "owner": Owner.HR,
        "meaning": "their first day has come, and ESR still has them as an applicant",
        "advice": "Hire them in ESR. If they have not started, change the projected hire date or withdraw the offer.",
    },
    MissDetail.FUTURE_RECORD: {
        "owner": Owner.ESR,
        "meaning": "ESR has a record of this competence that is dated in the future",
        "advice": "Correct that record's Date From in ESR, or delete it. The bridge then sends the training again.",
    },
    MissDetail.DISMISSED: {
        "meaning": "an administrator has answered their exception with 'Do not assign'",
        "advice": "Assign them the right training in Totara. Its completion editor can override a dismissal.",
    },
    MissDetail.HIDDEN: {
        "meaning": "the training that they were given is hidden or unavailable",
        "advice": "Show that training in the LMS, or give them the current version.",
    },
    MissDetail.INACTIVE: {
        "meaning": "their enrolment is suspended, has ended or has yet to start",
        "advice": "Correct the enrolment's status or dates in the course's list of participants.",
    },
}
"""The tasks that have a cause of their own."""

_QUESTIONS: Final = {
    "mark": "Where the same mark was saved again, ask the assessor whether it was a new assessment.",
    "attempt": "Where a package was used at length but reported no new pass, ask whether the learner passed it again.",
    "view": "Where everything was opened again but not ticked or answered, ask whether the learner finished it.",
}
"""What to find out, by the basis of the uncounted work."""

_OWN_REMEDY: Final = "A learner can also choose 'Start my renewal' on the course's page."

_UNCOUNTED_BY_COURSE: Final = text(f"""
SELECT certification, array_agg(person_id ORDER BY person_id) AS person_ids, array_agg(DISTINCT basis) AS bases,
    min(since) AS since
FROM ({UNCOUNTED_WORK}) work WHERE vpd = :vpd GROUP BY certification ORDER BY certification
""")


async def find_misses(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[TaskCause]:
    """Return every miss, with the kind of issue that explains it, if any, and each course with uncounted work."""
    query = select(OUTCOME_MISSES).where(OUTCOME_MISSES.c.vpd == trust.vpd).order_by(*OUTCOME_MISSES.primary_key)
    misses = await connection.execute(query)
    # The task for uncounted work says the consequence itself, and a person may be in those of several courses.
    causes = [_describe(row, now.date()) for row in misses if row.cause != IssueKind.RENEWAL_UNCOUNTED]
    courses = await connection.execute(_UNCOUNTED_BY_COURSE, {"vpd": trust.vpd})
    return causes + [_describe_uncounted(row) for row in courses]


def _describe_uncounted(course: Row[*tuple[Any, ...]]) -> TaskCause:
    questions = [question for basis, question in _QUESTIONS.items() if basis in course.bases]
    return TaskCause(
        what=IssueKind.RENEWAL_UNCOUNTED,
        subject=course.certification,
        person_ids=course.person_ids,
        number=len(course.person_ids),
        since=course.since,
        meaning=f"work in the course '{course.certification}' may have been a renewal, and renewed nothing",
        advice=" ".join((*questions, IssueKind.RENEWAL_UNCOUNTED.advice, _OWN_REMEDY)),
    )


def _describe(row: Row[*tuple[Any, ...]], today: date) -> TaskCause:
    reason = MissReason(row.reason)
    phrase = describe_miss(reason, row.cause, row.detail)
    subject = f" ({row.subject})" if row.subject else ""
    miss = TaskCause(
        what=IssueKind.OUTCOME_MISSED,
        code=row.outcome,
        subject=f"{row.person_id} {reason}",
        person_ids=[row.person_id],
        meaning="the bridge knows of no cause",
        advice=reason.advice,
        consequence=phrase + subject,
        explained_by=row.cause,
    )
    if row.outcome == Outcome.LEAVERS_CLOSED:
        miss.consequence = f"has left, and {phrase}"
        miss.due = row.due
    elif row.outcome == Outcome.STARTERS_READY and row.due > today - _RECENT:
        miss.consequence = f"{describe_start(row.due, today)}, and {phrase}"
        miss.due = row.due
    # An account that is suspended or has no password needs the same work, hired or not.
    if row.detail == MissDetail.NOT_HIRED and reason in (MissReason.SUSPENDED, MissReason.CANNOT_SIGN_IN):
        return miss
    return miss.model_copy(update=_BY_DETAIL.get(row.detail))


def describe_start(first_day: date, today: date) -> str:
    """Return words such as ``starts on Wednesday``."""
    if first_day == today:
        return "starts today"
    verb = "starts" if first_day > today else "started"
    if abs(first_day - today) < _WEEK:
        return f"{verb} on {first_day:%A}"
    return f"{verb} on {first_day.day} {first_day:%B}"
