"""Says which people and which training the tasks about mappings, recalls and missing training concern."""

from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from typing import Final

from services.competency.training import issue_store
from services.competency.training.mappings.store import UNANSWERED
from services.competency.training.recalls.store import FALSE_ORIGINALS
from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind
from shared.platform.task_causes import ALL_PEOPLE, CauseQuery, select_items

Parameters = Callable[[Sequence[TrustConfig], datetime], Mapping[str, object]]

_DECISIONS: Final = select_items(
    subject="COALESCE(NULLIF(decision->>'competence_name', ''), decision->>'certification')",
    detail="'achieved on ' || (decision->>'achieved_on')",
)
_ORIGINALS: Final = select_items(
    subject="certification",
    detail="concat('achieved on ', day, ', entered in ', CASE source WHEN 'esr' THEN 'ESR' ELSE 'the LMS' END)",
)
_WAITING: Final = select_items(subject="record->>'certification'", detail="'achieved on ' || (record->>'day')")

_REPLACED: Final = select_items(person_id="''", subject="content #>> '{mappings,0,certification}'")

MAPPING_DRAFT: Final = CauseQuery(
    IssueKind.MAPPING_DRAFT, f"SELECT since, 'draft-mappings' AS hold FROM ({issue_store.MAPPING_DRAFT}) drafts"
)

MAPPING_REPLACED: Final = CauseQuery(
    IssueKind.MAPPING_REPLACED,
    f"SELECT count(*) AS number, max(at) AS since, {_REPLACED} FROM competency.mapping_versions "
    f"WHERE vpd = :vpd AND state = '{UNANSWERED}' GROUP BY vpd",
)

RECALLS: Final = (
    CauseQuery(
        IssueKind.RECALL_WAITING,
        f"""
SELECT {ALL_PEOPLE}, {_WAITING}, concat(number) AS subject, 'recalls/' || number AS page,
    'recall-' || number AS hold,
    (SELECT r.at FROM competency.recalls r WHERE (r.vpd, r.number) = (:vpd, e.number)) AS since
FROM competency.recalled_records e WHERE vpd = :vpd AND state = 'waiting' GROUP BY e.number""",
    ),
    CauseQuery(
        IssueKind.RECALL_ORIGINS, f"SELECT {ALL_PEOPLE}, {_ORIGINALS} FROM ({FALSE_ORIGINALS}) originals GROUP BY vpd"
    ),
    CauseQuery(
        IssueKind.UNEXPLAINED_IN_ESR,
        f"SELECT {ALL_PEOPLE}, {_DECISIONS} FROM ({issue_store.UNEXPLAINED_COMPLETIONS}) sent GROUP BY vpd",
    ),
)


def build_missing_in_lms(parameters: Parameters) -> CauseQuery:
    """Return the query for the training that was uploaded in vain."""
    sql = f"SELECT {ALL_PEOPLE}, {_DECISIONS} FROM ({issue_store.UPLOADS_NOT_SHOWN}) uploads GROUP BY vpd"
    return CauseQuery(IssueKind.MISSING_IN_LMS, sql, parameters=parameters)


_MISSING: Final = select_items(
    person_id="''",
    subject="mapping->>'certification'",
    detail="'the LMS has nothing with the ID number ' || (mapping->>'certification')",
)

CERTIFICATION_MISSING: Final = CauseQuery(
    IssueKind.CERTIFICATION_MISSING,
    f"""
SELECT count(DISTINCT mapping->>'certification') AS number, {_MISSING}, 'mappings' AS page
FROM ({issue_store.MAPPINGS_WITHOUT_CERTIFICATION}) missing GROUP BY vpd""",
)
