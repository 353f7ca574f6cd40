"""Reads the outcomes' figures, misses and issues."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.outcomes import CheckState, Figures
from services.outbound.rules.outcomes.doubts import Doubt, find_doubt
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.contracts.attention.fates import describe_fates
from shared.contracts.attention.outcomes import (
    MissDetail,
    MissQuery,
    MissReason,
    Outcome,
    OutcomeFigures,
    OutcomeMiss,
    OutcomeWeek,
    describe_miss,
    describe_outcome,
)
from shared.lms.writer_port import EXCEPTION_UNRESOLVED


async def load_figures(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime
) -> dict[str, list[OutcomeFigures]]:
    """Return the four outcomes of each trust."""
    rows = await connection.execute(_CHECKS, {"vpds": [trust.vpd for trust in trusts]})
    checks = {row.vpd: msgspec.convert(row._asdict(), CheckState) for row in rows}
    return {trust.vpd: _describe_check(trust, checks.get(trust.vpd), now) for trust in trusts}


async def list_misses(connection: AsyncConnection, vpd: str, query: MissQuery) -> list[OutcomeMiss]:
    """Return a page of misses by outcome, those with the latest due date first."""
    params = {"vpd": vpd, "outcomes": list(Outcome), "outcome": query.outcome or ""}
    rows = await connection.execute(_MISSES, params | query.model_dump(include={"after", "limit", "reveal"}))
    return [
        OutcomeMiss(text=describe_miss(MissReason(row.reason), row.cause, row.detail), **row._asdict()) for row in rows
    ]


def select_trusts(trusts: Sequence[TrustConfig], _: datetime) -> dict[str, object]:
    """Return the parameter of ``HAS_OUTCOME_ISSUES``."""
    vpds = [trust.vpd for trust in trusts if not trust.is_planning]
    return {"with_outcome_issues": vpds}


def _describe_check(trust: TrustConfig, check: CheckState | None, now: datetime) -> list[OutcomeFigures]:
    if trust.is_planning or check is None:
        reason = "the trust is in plan mode" if trust.is_planning else "the LMS has not been checked yet"
        return [_describe_unverified(outcome, Doubt(reason, None)) for outcome in Outcome]
    described = []
    for figures in check.figures:
        doubt = Doubt(figures.unreadable, None) if figures.unreadable else find_doubt(figures.outcome, check, now)
        outcome = _describe_unverified(figures.outcome, doubt) if doubt else _describe(figures)
        if not figures.unreadable:
            outcome.judged_on = check.judged_at.astimezone(LONDON).date()
        weeks = [week for week in check.weeks if week.outcome is figures.outcome]
        outcome.weeks = [OutcomeWeek(day=week.day, held=week.held, missed=week.missed) for week in weeks]
        described.append(outcome)
    return described


def _describe(figures: Figures) -> OutcomeFigures:
    numbers = {name: getattr(figures, name) for name in ("held", "missed", "earlier", "unverified")}
    fates = None
    if figures.fates is not None:
        fates = describe_fates(figures.fates, of_passes=figures.outcome is Outcome.LMS_TRAINING_REACHES_ESR)
    return OutcomeFigures(
        outcome=figures.outcome,
        verified=True,
        records=None if fates is None else sum(count.number for count in fates),
        fates=fates,
        judged=figures.held + figures.missed,
        text=describe_outcome(figures.outcome, **numbers),
        **numbers,
    )


def _describe_unverified(outcome: Outcome, doubt: Doubt) -> OutcomeFigures:
    known = f"; known up to {doubt.known_until}" if doubt.known_until else ""
    sentence = f"{outcome.label}: not verified ({doubt.reason.rstrip('.')}{known})"
    return OutcomeFigures(outcome=outcome, verified=False, text=sentence, known_until=doubt.known_until)


_CHECKS: Final = text("""
SELECT c.vpd, c.judged_at, c.figures, COALESCE(c.memory->'weeks', '[]') AS weeks, c.sources, c.has_news,
    s.pending_since, (s.code <> '') IS TRUE AS is_lms_failing,
    (SELECT r.state = 'failed' OR r.state <> 'done' AND (r.code <> '' OR s.code <> '') FROM outbound.reconciliations r
        WHERE r.vpd = c.vpd AND NOT r.is_dry_run ORDER BY r.number DESC LIMIT 1) IS TRUE AS has_failed,
    (SELECT COALESCE(max(g.upto), 0) FROM outbound.gates g WHERE g.vpd = c.vpd AND g.stream IN ('feed', 'posts'))
        AS applied_file_no
FROM outbound.outcome_checks c LEFT JOIN outbound.sites s USING (vpd)
WHERE c.vpd = ANY(CAST(:vpds AS text[])) AND c.judged_at IS NOT NULL
""")

# A cursor goes into URLs, so it has a digest in place of the person's ID.
_MISSES: Final = text("""
SELECT m.*, COALESCE((SELECT concat_ws(' ', a.person->>'first_name', a.person->>'last_name')
    FROM outbound.accounts a WHERE :reveal AND (a.vpd, a.person_id) = (:vpd, m.person_id)), '') AS name
FROM (
    SELECT person_id, outcome, subject, reason, cause, since, due, is_upcoming, detail, concat(
        array_position(CAST(:outcomes AS text[]), outcome), to_char(date '9999-12-31' - due, 'FM0000000'),
        md5(person_id || '/' || subject)) COLLATE "C" AS cursor
    FROM outbound.outcome_misses WHERE vpd = :vpd AND :outcome IN ('', outcome)
) m WHERE cursor > :after ORDER BY cursor LIMIT :limit
""")

HAS_OUTCOME_ISSUES: Final = "vpd = ANY(CAST(:with_outcome_issues AS text[]))"

FAILING: Final = f"""
SELECT vpd, f.outcome AS code, f.failing AS number
FROM outbound.outcome_checks, jsonb_to_recordset(figures) AS f(outcome text, failing integer) WHERE {HAS_OUTCOME_ISSUES}
"""

UNEXPLAINED: Final = f"""
SELECT vpd, outcome AS code, count(DISTINCT person_id) AS number, min(since) AS since, max(since) AS latest
FROM outbound.outcome_misses WHERE {HAS_OUTCOME_ISSUES} AND cause = '' GROUP BY 1, 2
"""

HIDDEN_BY_EXCEPTIONS: Final = f"""
SELECT vpd, '{EXCEPTION_UNRESOLVED}' AS code, count(*) AS number FROM outbound.outcome_misses m
WHERE {HAS_OUTCOME_ISSUES} AND detail = '{MissDetail.EXCEPTION}' AND NOT EXISTS (
    SELECT FROM outbound.sites s WHERE s.vpd = m.vpd AND strpos(CAST(s.problems AS text), '{EXCEPTION_UNRESOLVED}') > 0)
GROUP BY vpd
"""
"""The site's health has only the exceptions in mapped certifications. Another matters if it leaves someone nothing."""

UNCOUNTED_WORK: Final = f"""
SELECT m.vpd, m.person_id, m.since, work.certification, work.basis
FROM outbound.outcome_misses m JOIN outbound.training_history h USING (vpd, person_id),
    jsonb_to_recordset(h.uncounted) AS work(certification text, basis text)
WHERE m.outcome = '{Outcome.LMS_TRAINING_REACHES_ESR}' AND m.subject = work.certification
"""
"""A person has one miss for a course, so this takes any cause. The work goes as soon as the feed has cleared it."""

UNCOUNTED: Final = f"""
SELECT vpd, count(*) AS number, min(since) AS since, max(since) AS latest
FROM ({UNCOUNTED_WORK}) work WHERE {HAS_OUTCOME_ISSUES} GROUP BY vpd
"""
