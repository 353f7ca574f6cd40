"""Finds the rejected changes that their source still has. A rejection stops a copy, and corrects nothing."""

from typing import Final

from services.outbound.model.holds import HoldKind
from services.outbound.store.conditions import AWAITS_ADMISSION, TRAINING_FINGERPRINT
from services.outbound.store.states import select_last_item
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.topics.lms import LEAVER_CORRECTION_DAYS
from shared.platform.task_causes import TaskQuery

_REJECTED: Final = "h.vpd = ANY(CAST(:vpds AS text[])) AND h.state = 'rejected'"
_OWN_KEY: Final = "substr(h.key, length(h.person_id) + 2)"
_TODAY: Final = "CAST(CAST(:day AS date) AS text)"
_IS_STAFF: Final = """NOT EXISTS (SELECT FROM outbound.accounts a
    WHERE (a.vpd, a.person_id) = (h.vpd, h.person_id) AND a.person->>'state' = 'leaver')"""


def _select_last_day(record: str) -> str:
    return f"COALESCE(NULLIF({record}->>'expires_on', ''), '9999-12-31')"


_IN_LMS: Final = f"""
SELECT h.vpd, '{HoldKind.ESR_COMPLETIONS}' AS kind, h.person_id, c.content->>'certification' AS subject,
    CASE WHEN c.barred THEN concat('completions', '/references/' || {select_last_item("i.reference")}) END AS own_page
FROM outbound.copy_statuses h JOIN outbound.completions c USING (vpd, person_id, key)
WHERE h.vpd = ANY(CAST(:vpds AS text[])) AND h.source = 'lms' AND h.status->>'hold' = 'rejected'
    AND h.status->>'achieved_on' = c.content->>'achieved_on' AND NOT c.withdrawn AND {_IS_STAFF} AND (
    SELECT own->>'completed_on' = c.content->>'achieved_on' AND {_select_last_day("own")} >= {_TODAY}
        AND own->>'is_rejected_waiver' IS DISTINCT FROM 'true'
    FROM outbound.training_history t, jsonb_array_elements(t.completions) own
    WHERE (t.vpd, t.person_id) = (h.vpd, h.person_id) AND own->>'certification' = c.content->>'certification'
    ORDER BY {_select_last_day("own")} DESC, own->>'completed_on' DESC LIMIT 1)"""
"""Completions that an operator rejected or withdrew, and that outlast the person's other passes in the LMS.

Reconciliation takes rejected prior learning out of the LMS, so that needs no task.
"""

_IN_ESR: Final = f"""
SELECT h.vpd, h.kind, h.person_id, d.content->>'certification', NULL
FROM outbound.held_changes h
JOIN outbound.deliveries d ON (d.vpd, d.person_id, d.key) = (h.vpd, h.person_id, {_OWN_KEY})
WHERE {_REJECTED} AND h.kind = '{HoldKind.LMS_COMPLETIONS}' AND d.state = 'wanted' AND {_IS_STAFF}
    AND h.fingerprint = {TRAINING_FINGERPRINT} AND {_select_last_day("d.content")} >= {_TODAY}"""

_LEAVERS: Final = f"""
SELECT h.vpd, h.kind, h.person_id, CAST(day AS text), NULL
FROM outbound.held_changes h JOIN outbound.accounts a ON (a.vpd, a.person_id) = (h.vpd, h.person_id),
    GREATEST(a.closes_on, CAST(h.since AT TIME ZONE 'Europe/London' AS date)) AS day
WHERE {_REJECTED} AND h.kind = '{HoldKind.SUSPENSIONS}' AND {AWAITS_ADMISSION}
    AND day <= CAST(:day AS date) - {LEAVER_CORRECTION_DAYS}"""
"""``day`` is when the account would have been suspended."""

_UNCORRECTED: Final = f"({_IN_LMS} UNION ALL {_IN_ESR} UNION ALL {_LEAVERS}) rejected"

_MEANINGS: Final = f"""CASE kind
    WHEN '{HoldKind.ESR_COMPLETIONS}'
        THEN format('a completion of %L was rejected, but the LMS still counts it', subject)
    WHEN '{HoldKind.LMS_COMPLETIONS}'
        THEN format('training for %L was rejected, but ESR still counts it', subject)
    ELSE 'a suspension was rejected, but ESR still says that the person has left' END"""

TASKS: Final = TaskQuery(
    IssueKind.REJECTION_UNCORRECTED,
    f"""
SELECT vpd, kind AS code, concat(subject, own_page) AS subject, array_agg(DISTINCT person_id) AS person_ids,
    count(*) AS number, {_MEANINGS} AS meaning, COALESCE(own_page, 'approvals/holds/' || kind) AS page
FROM {_UNCORRECTED} GROUP BY vpd, kind, rejected.subject, own_page""",
)
"""One task for each course, and for each day's leavers. A completion that an operator withdrew is in no hold."""
