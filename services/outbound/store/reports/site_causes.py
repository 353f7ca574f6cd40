"""Divides the problems that a plugin reports into tasks."""

from collections.abc import Iterable, Sequence
from typing import Any, Final

from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.to_lms import site_store
from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import MissDetail
from shared.contracts.attention.tasks import TaskCause, TaskItem
from shared.lms.writer_port import EXCEPTION_UNRESOLVED, SiteProblem

_NAMED_IN_A_TASK: Final = 3

_EXCEPTIONS: Final = text(f"""
SELECT DISTINCT a.person_id, item ->> 'title' AS title, COALESCE(item ->> 'certification', '') AS certification,
    m.person_id IS NOT NULL AS has_nothing
FROM outbound.outcome_checks c, jsonb_each(c.blocked) listed, jsonb_array_elements(listed.value) item,
    outbound.observed_accounts a LEFT JOIN outbound.outcome_misses m
        ON (m.vpd, m.person_id, m.detail) = (a.vpd, a.person_id, '{MissDetail.EXCEPTION}') AND :is_live
WHERE c.vpd = :vpd AND (a.vpd, a.account ->> 'lms_id') = (c.vpd, listed.key)
    AND item ->> 'reason' = '{MissDetail.EXCEPTION}'
    AND (item ->> 'certification' = ANY(CAST(:reported AS text[])) OR m.person_id IS NOT NULL)
ORDER BY 2, 1
""")


async def find_site_causes(connection: AsyncConnection, trust: TrustConfig) -> list[TaskCause]:
    """Return the tasks for the problems that concern particular courses or people."""
    states = await site_store.load_states(connection, [trust.vpd])
    problems = states[trust.vpd].problems
    return [*_describe_unrenewable(problems), *await _find_exceptions(connection, trust, problems)]


def _describe_unrenewable(problems: Iterable[SiteProblem]) -> list[TaskCause]:
    """Return a cause for each course that cannot be renewed, and each reason. Several activities may share one."""
    causes: dict[tuple[str, str], TaskCause] = {}
    for problem in (problem for problem in problems if problem.unrenewable):
        course = problem.unrenewable
        meaning = f"the course '{course}' cannot be renewed"
        empty = TaskCause(what=IssueKind.LMS_UNHEALTHY, code=problem.code, subject=course, number=0, meaning=meaning)
        cause = causes.setdefault((course, problem.code), empty)
        cause.number += problem.count
        cause.advice = f"{cause.advice} {problem.sentence}".lstrip()
    return list(causes.values())


async def _find_exceptions(
    connection: AsyncConnection, trust: TrustConfig, problems: Sequence[SiteProblem]
) -> list[TaskCause]:
    """Return one cause for the exceptions that are in a mapped certification, or leave someone without training."""
    reported = {problem.certification for problem in problems if problem.code == EXCEPTION_UNRESOLVED}
    values = {"vpd": trust.vpd, "reported": sorted(reported), "is_live": not trust.is_planning}
    rows = (await connection.execute(_EXCEPTIONS, values)).all()
    without_people = reported - {row.certification for row in rows}
    titles = sorted(without_people.union(row.title for row in rows))
    if not titles:
        return []
    named = ", ".join(f"'{title}'" for title in titles[:_NAMED_IN_A_TASK])
    others = " and others" if len(titles) > _NAMED_IN_A_TASK else ""
    cause = TaskCause(
        what=IssueKind.LMS_UNHEALTHY,
        code=EXCEPTION_UNRESOLVED,
        person_ids=sorted({row.person_id for row in rows}),
        number=len(rows) + len(without_people),
        meaning=f"an unresolved exception keeps {named}{others} from someone's required learning",
        advice="In Totara, edit the certification or programme, and resolve the exception in its Exception Report.",
        items=[_describe_exception(row) for row in rows],
    )
    return [cause]


def _describe_exception(row: Row[*tuple[Any, ...]]) -> TaskItem:
    consequence = ", and so has no training" if row.has_nothing else ""
    return TaskItem(person_id=row.person_id, detail=f"has an exception in '{row.title}'{consequence}")
