"""The queries behind the issues about requirements and months."""

from typing import Final

from services.competency.reporting.month_closing.waits import ATTENTION_AFTER, CATALOGUE_UNSETTLED
from shared.contracts.attention.issues import IssueKind
from shared.platform.task_causes import TaskQuery, select_items

_MONTHS: Final = select_items(person_id="''", detail="concat('the month that ended on ', day)")
_FINDINGS: Final = select_items(person_id="''", detail="message")

MONTH_NOT_CLOSED: Final = TaskQuery(
    IssueKind.MONTH_NOT_CLOSED,
    f"""
SELECT vpd, count(*) AS number, {_MONTHS} FROM competency.open_months
WHERE COALESCE(CAST("order" ->> 'given_on' AS date), day) < CAST(:day AS date) - {ATTENTION_AFTER.days}
    AND waits <> jsonb_build_array($${CATALOGUE_UNSETTLED.sentence}$$) GROUP BY vpd""",
)
"""A month that waits only for a change of the catalogue is no second task."""

MONTH_IN_DOUBT: Final = TaskQuery(
    IssueKind.MONTH_IN_DOUBT,
    f"""
SELECT vpd, count(*) AS number, min(at) AS since, {_MONTHS} FROM (
    SELECT DISTINCT ON (vpd, day) vpd, day, action, at FROM competency.month_entries ORDER BY vpd, day, number DESC
) newest WHERE action = 'recounted' GROUP BY vpd""",
)

REQUIREMENTS_DRAFT: Final = TaskQuery(
    IssueKind.REQUIREMENTS_DRAFT,
    "SELECT vpd, at AS since, 'draft-requirements' AS hold FROM competency.requirement_versions WHERE state = 'draft'",
)

REQUIREMENT_FINDINGS: Final = TaskQuery(
    None,
    f"SELECT vpd, kind AS what, count(*) AS number, max(found_at) AS since, {_FINDINGS} "
    "FROM competency.requirement_findings GROUP BY vpd, kind",
)
