"""The queries behind the issues of ``outbound``."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.conditions import (
    HAS_WAY_IN,
    IS_FOR_DELETED,
    IS_UNDECIDED,
)
from services.outbound.store.holds import suspension_store
from services.outbound.store.outcomes.reports import HAS_OUTCOME_ISSUES
from services.outbound.store.reports.entry_store import COUNT_QUERY
from services.outbound.store.reports.report_store import MAX_COUNTED, REFUSED_LINKS
from services.outbound.store.schema import (
    CANNOT_SIGN_IN,
    HAS_TASKS,
    IS_QUESTION,
    OPEN_RUN,
    REFUSED_LEARNING,
    WITHDRAWAL_HELD,
)
from services.outbound.store.states import IS_CASE, REJECTED_FOR_LEAVERS
from services.outbound.store.to_lms import site_store
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.contracts.attention.issues import GRACE_PERIOD, Issue, IssueKind, merge_issues
from shared.errors import LmsBusyError


async def find_site_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], _: datetime) -> list[Issue]:
    """Return the sites that are unavailable, and the problems that their plugins report."""
    sites = await site_store.load_states(connection, [trust.vpd for trust in trusts])
    issues = []
    for vpd, state in sites.items():
        # A busy LMS is only slow, until its changes are overdue.
        if state.circuit.code not in ("", LmsBusyError.code):
            issues.append(Issue(vpd, IssueKind.LMS_WAITS, 1, state.circuit.code, state.pending_since))
        issues += [Issue(vpd, IssueKind.LMS_UNHEALTHY, problem.count, problem.code) for problem in state.problems]
    return merge_issues(issues)


async def find_upcoming_holds(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return the coming days on which the suspensions would be over the limit."""
    issues = []
    for forecast in await suspension_store.find_busy_days(connection, trusts, now.astimezone(LONDON).date()):
        kind = IssueKind.UPCOMING_SUSPENSIONS if forecast.is_held else IssueKind.ANNOUNCED_LEAVERS
        day = forecast.counts
        issues.append(Issue(day.vpd, kind, day.unapproved, day.day.isoformat()))
    return issues


def _count_refusals(codes: str) -> str:
    return f"""
    SELECT t.vpd, refused.code, count(*) AS number FROM unnest(CAST(:vpds AS text[])) AS t(vpd)
    CROSS JOIN LATERAL ({codes} LIMIT {MAX_COUNTED}) refused GROUP BY t.vpd, refused.code"""


ACCOUNTS_REFUSED: Final = _count_refusals(
    "SELECT a.refused AS code FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.refused <> ''"
)

LEARNING_REFUSED: Final = _count_refusals(
    f"SELECT d.code FROM outbound.deliveries d WHERE d.vpd = t.vpd AND {REFUSED_LEARNING} AND NOT {IS_FOR_DELETED}"
)

JOBS_REFUSED: Final = _count_refusals("""
SELECT a.jobs_refused AS code FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.jobs_refused <> ''
UNION ALL SELECT h.refused FROM outbound.hierarchy h WHERE h.vpd = t.vpd AND h.refused <> ''
""")

COMPLETIONS: Final = f"""
SELECT c.vpd, c.code, count(*) AS number
FROM outbound.completions c WHERE c.vpd = ANY(CAST(:vpds AS text[])) AND {IS_CASE}
GROUP BY c.vpd, c.code
"""

WORKLIST_ENTRIES: Final = f"""(
    SELECT vpd, person_id FROM outbound.completions, jsonb_array_elements(tasks)
    WHERE vpd = ANY(CAST(:vpds AS text[])) AND {HAS_TASKS}
    UNION ALL SELECT vpd, person_id FROM ({REJECTED_FOR_LEAVERS}) rejected) entries"""

ESR_WORKLIST: Final = f"SELECT vpd, count(*) AS number FROM {WORKLIST_ENTRIES} GROUP BY vpd"

VALUES_NOT_CLEARED: Final = """
SELECT vpd, count(*) AS number
FROM outbound.accounts, jsonb_object_keys(uncleared)
WHERE vpd = ANY(CAST(:vpds AS text[])) AND uncleared <> '{}' GROUP BY vpd
"""

WITHOUT_ADDRESS: Final = f"""
SELECT vpd, substring(warnings FROM 'A10[457]') AS code, count(*) AS number
FROM outbound.accounts a
WHERE vpd = ANY(CAST(:vpds AS text[])) AND {CANNOT_SIGN_IN} AND NOT ({HAS_OUTCOME_ISSUES} AND {HAS_WAY_IN})
GROUP BY 1, 2
"""

MATCHES: Final = f"""
SELECT vpd, count(*) AS number
FROM outbound.matches
WHERE vpd = ANY(CAST(:vpds AS text[])) AND {IS_QUESTION} GROUP BY 1
"""

LINKS_REFUSED: Final = f"""
SELECT vpd, why AS code, count(*) AS number
FROM ({REFUSED_LINKS}) links
WHERE vpd = ANY(CAST(:vpds AS text[])) GROUP BY 1, 2
"""

UNDECIDED_CHANGES: Final = f"""
SELECT vpd, replace(kind, 'erasures', '{IssueKind.ERASURES_HELD}') AS what, kind, person_id, since,
    subject, before, after
FROM outbound.held_changes h
WHERE vpd = ANY(CAST(:vpds AS text[])) AND {IS_UNDECIDED} AND kind NOT IN ('purged-training', 'resets')
    AND (kind <> 'esr-withdrawals' OR EXISTS (SELECT FROM outbound.completions c WHERE {WITHDRAWAL_HELD}
        AND (c.vpd, c.person_id, c.person_id || '/' || c.key) = (h.vpd, h.person_id, h.key)))
"""
"""A hold's kind is that of its issue. Purged training is among the differences, and resets are the site's problems."""

HELD_CHANGES: Final = f"SELECT vpd, what, count(*) AS number FROM ({UNDECIDED_CHANGES}) changes GROUP BY 1, 2"


LMS_DIFFERS: Final = f"""
SELECT vpd, count(*) AS number
FROM outbound.differences d
WHERE vpd = ANY(CAST(:vpds AS text[])) AND state = 'found' AND NOT EXISTS (
    SELECT FROM outbound.reconciliations
    WHERE vpd = d.vpd AND {OPEN_RUN} AND NOT is_dry_run AND code = ''
        AND requested_at > CAST(:now AS timestamptz) - interval '{GRACE_PERIOD.total_seconds()} seconds'
) GROUP BY 1
"""
"""Differences that a healthy run is about to repair are not an issue."""

LMS_UNCHECKED: Final = f"""
SELECT t.vpd, r.code, 1 AS number
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT state, code FROM outbound.reconciliations WHERE vpd = t.vpd AND NOT {OPEN_RUN} ORDER BY number DESC LIMIT 1
) r WHERE r.state = 'failed'
"""

DIFFERENCES: Final = f"""
SELECT vpd, code, number
FROM ({COUNT_QUERY}) counted
"""
