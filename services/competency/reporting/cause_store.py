"""Says which months and which rules the tasks about reports concern."""

from typing import Final

from services.competency.reporting import issue_store
from shared.contracts.attention.issues import IssueKind
from shared.platform.task_causes import CauseQuery, select_items

_MONTHS: Final = select_items(person_id="''", detail="concat('the month that ended on ', day)")
_FINDINGS: Final = select_items(person_id="''", detail="message")

MONTHS: Final = (
    CauseQuery(
        IssueKind.MONTH_NOT_CLOSED,
        f"SELECT count(*) AS number, {_MONTHS} FROM ({issue_store.LATE_MONTHS}) late GROUP BY vpd",
    ),
    CauseQuery(
        IssueKind.MONTH_IN_DOUBT,
        f"SELECT count(*) AS number, min(at) AS since, {_MONTHS} FROM ({issue_store.RECOUNTED}) months GROUP BY vpd",
    ),
)

REQUIREMENTS_DRAFT: Final = CauseQuery(
    IssueKind.REQUIREMENTS_DRAFT,
    f"SELECT since, 'draft-requirements' AS hold FROM ({issue_store.REQUIREMENTS_DRAFT}) drafts",
)

REQUIREMENT_FINDINGS: Final = CauseQuery(
    None,
    f"SELECT kind AS what, count(*) AS number, max(found_at) AS since, {_FINDINGS} "
    "FROM competency.requirement_findings WHERE vpd = :vpd GROUP BY kind",
)
