"""Reports accounts, training and completions that need attention."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.questions import count_pending_decisions, list_trusts_with_questions
from services.outbound.accounts.upcoming_store import find_days_to_be_held
from services.outbound.barriers import ACCOUNT_BARRIER
from services.outbound.learning import guard as lms_guard
from services.outbound.lms import connection_state
from services.outbound.plan.stages import build_stage_condition
from services.outbound.reconciliation import status as reconciliation
from services.outbound.schema import CANNOT_SIGN_IN, COMPLETION_CASES, REFUSED_LEARNING
from services.outbound.to_esr import withdrawal_guard as esr_guard
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.contracts.issues import GRACE_PERIOD, Issue, IssueKind, merge_issues
from shared.errors import LmsBusyError
from shared.esr.specification.layout import SEQUENCE_SPAN

MAX_COUNTED: Final = 10_000
"""The most items counted per trust. A higher count would not change what to do."""

FILE_ARRIVAL_WINDOW: Final = timedelta(hours=10)
"""A day's files arrive by this time. The people in them should have accounts a day later."""


async def find_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return the decisions waiting for an operator, and the records that an LMS has not accepted."""
    sites = await connection_state.load(connection, [trust.vpd for trust in trusts])
    # A busy LMS is only slow. It is retried and needs no attention.
    unavailable = {
        vpd: site.circuit.code for vpd, site in sites.items() if site.circuit.code not in ("", LmsBusyError.code)
    }
    issues = [Issue(vpd, IssueKind.LMS_WAITS, 1, code) for vpd, code in unavailable.items()]
    issues += merge_issues(
        Issue(vpd, IssueKind.LMS_UNHEALTHY, problem.count, problem.code)
        for vpd, site in sites.items()
        for problem in site.problems
    )
    for vpd in await list_trusts_with_questions(connection, [trust.vpd for trust in trusts]):
        questions = await count_pending_decisions(connection, vpd)
        issues.append(Issue(vpd, IssueKind.SUSPENSIONS, questions["suspensions"]))
        issues.append(Issue(vpd, IssueKind.MATCHES, questions["matches"]))
    issues += await find_days_to_be_held(connection, trusts, now.astimezone(LONDON).date())
    before = int((now - FILE_ARRIVAL_WINDOW).strftime("%Y%m%d")) * SEQUENCE_SPAN
    params = {
        "vpds": [trust.vpd for trust in trusts],
        "day": now.date(),
        "before": before,
        "long_ago": now - GRACE_PERIOD,
    }
    params["planning"] = [trust.vpd for trust in trusts if trust.is_planning]
    rows = await connection.execute(_ISSUES, params)
    return issues + [Issue(row.vpd, IssueKind(row.what), row.number, row.code) for row in rows]


_ISSUES: Final = text(f"""
SELECT t.vpd, '{IssueKind.ACCOUNTS_MISSING}' AS what, '' AS code, count(*) AS number
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT FROM outbound.accounts a
    WHERE a.vpd = t.vpd AND a.dirty AND a.file_no < :before AND a.seen IS NULL AND a.refused = ''
        AND a.matched <> 'asked' AND (a.closes_on IS NULL OR a.closes_on > :day) AND {ACCOUNT_BARRIER}
        AND {build_stage_condition("accounts", "a", "a.vpd = ANY(CAST(:planning AS text[]))")} LIMIT {MAX_COUNTED}
) missing GROUP BY t.vpd
UNION ALL
SELECT t.vpd, '{IssueKind.ACCOUNTS_REFUSED}', refused.code, count(*)
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT a.refused AS code FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.refused <> '' LIMIT {MAX_COUNTED}
) refused GROUP BY t.vpd, refused.code
UNION ALL
SELECT t.vpd, '{IssueKind.LEARNING_REFUSED}', refused.code, count(*)
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT d.code FROM outbound.deliveries d WHERE d.vpd = t.vpd AND {REFUSED_LEARNING} LIMIT {MAX_COUNTED}
) refused GROUP BY t.vpd, refused.code
UNION ALL
SELECT t.vpd, '{IssueKind.JOBS_REFUSED}', refused.code, count(*)
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT a.jobs_refused AS code FROM outbound.accounts a WHERE a.vpd = t.vpd AND a.jobs_refused <> ''
    UNION ALL SELECT h.refused FROM outbound.hierarchy h WHERE h.vpd = t.vpd AND h.refused <> '' LIMIT {MAX_COUNTED}
) refused GROUP BY t.vpd, refused.code
UNION ALL
SELECT c.vpd, '{IssueKind.COMPLETIONS}', c.code, count(*)
FROM outbound.completions c WHERE c.vpd = ANY(CAST(:vpds AS text[])) AND {COMPLETION_CASES}
GROUP BY c.vpd, c.code
UNION ALL
SELECT vpd, '{IssueKind.VALUES_NOT_CLEARED}', '', count(*) FROM outbound.accounts, jsonb_object_keys(uncleared)
WHERE vpd = ANY(CAST(:vpds AS text[])) AND uncleared <> '{{}}' GROUP BY vpd
UNION ALL
SELECT vpd, '{IssueKind.CANNOT_SIGN_IN}', substring(warnings FROM 'A10[457]'), count(*) FROM outbound.accounts
WHERE vpd = ANY(CAST(:vpds AS text[])) AND {CANNOT_SIGN_IN} GROUP BY 1, 3
UNION ALL {esr_guard.LIMIT.issues_query}
UNION ALL {lms_guard.LIMIT.issues_query}
UNION ALL {reconciliation.ISSUES_QUERY}
""")  # noqa: S608 - made of constants
