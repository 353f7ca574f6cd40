"""Builds the machine-readable report of a one-shot run. It contains no personal data."""

from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from pathlib import Path
from typing import Any, Final, Protocol

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.exit_codes import ATTENTION, SUCCESS
from esrbridge.folder import select_trusts
from esrbridge.last_run import read_last_run
from esrbridge.reports.issues import CHECKS, WORK, list_issues
from esrbridge.reports.late_steps import (
    HAS_DUE_RUNS,
    describe_missed_run,
    find_stuck_steps,
    has_overdue_work,
    list_late_steps,
)
from services.competency.training.store import summary as competency
from services.confirmations import stats
from services.console import store as console
from services.console.attention import list_paused_issues
from services.console.issues import acknowledgements
from services.console.schema import NIGHT_ISSUES
from services.ingest import store as ingest
from services.ingest.arrival import calendar_monitor
from services.ingest.checking import roster
from services.ingest.lms import finding_store
from services.ingest.to_esr import full_file_requests
from services.outbound.store.reports import reconciliation_report as reconciliation
from services.outbound.store.reports import report_store
from services.outbound.store.to_lms import site_store
from services.people import store as people
from shared.common.clock import LONDON, Clock
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind, has_current_issues
from shared.db.conditions import check_conditions, has_rows
from shared.platform.progress.model import Direction, WorkState


class ReportSource(Protocol):
    """The source of a report: a running bridge, or the tables of a stopped one."""

    @property
    def config(self) -> BridgeConfig: ...  # noqa: D102
    @property
    def folder(self) -> Path: ...  # noqa: D102
    @property
    def clock(self) -> Clock: ...  # noqa: D102
    @property
    def database(self) -> AsyncEngine: ...  # noqa: D102
    @property
    def events(self) -> Mapping[str, Mapping[str, int]]: ...  # noqa: D102
    @property
    def waiting_for(self) -> str: ...  # noqa: D102


OnIssues = Callable[[list[Issue], Mapping[str, bool]], Awaitable[bool]]
"""Is given the issues and the answers to the report's conditions. Returns whether the issues may have changed since."""

HAS_ISSUE_HISTORY: Final = has_rows(NIGHT_ISSUES.fullname)

_CONDITIONS: Final = (
    *CHECKS.values(),
    roster.HAS_ABSENT,
    calendar_monitor.HAS_ALARMS,
    full_file_requests.HAS_REQUESTS,
    finding_store.HAS_FINDINGS,
    competency.HAS_PARKED,
    report_store.HAS_ACCOUNT_WARNINGS,
    report_store.HAS_QUESTIONS,
    stats.HAS_REFUSED,
    stats.HAS_UNSETTLED,
    console.HAS_OPEN_LETTERS,
    acknowledgements.HAS_ACKNOWLEDGEMENTS,
    HAS_ISSUE_HISTORY,
    *HAS_DUE_RUNS.values(),
)
"""Most parts of a report are empty on most days. One statement checks these conditions, and saves their queries."""


async def collect_report(bridge: ReportSource, vpd: str = "", on_issues: OnIssues | None = None) -> dict[str, Any]:
    """Build the report for one trust or all trusts. The schema is documented in ``docs/cli.md``.

    Raises ConfigurationError.
    """
    selected, now = select_trusts(bridge.config, vpd), bridge.clock.now()
    served = [trust for trust in selected if bridge.config.trust(trust.vpd)]
    last_run = read_last_run(bridge.folder)
    async with bridge.database.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
        holds = await check_conditions(connection, _CONDITIONS, now)
        late = {trust.vpd: await list_late_steps(connection, trust, bridge.clock, holds) for trust in served}
        work = await WORK.load(connection, served, now)
        stuck = [issue for vpd, steps in late.items() for issue in find_stuck_steps(vpd, steps, last_run)]
        stuck += list_paused_issues(bridge.config)
        issues = await list_issues(connection, served, now, holds, work) + stuck
        if on_issues and await on_issues(issues, holds):
            issues = await list_issues(connection, served, now, holds, work) + stuck
        stored = await acknowledgements.load_all(connection) if holds[acknowledgements.HAS_ACKNOWLEDGEMENTS] else {}
        trusts: dict[str, dict[str, Any]] = {}
        for trust in selected:
            own_issues = [issue for issue in issues if issue.vpd == trust.vpd]
            unacknowledged, acknowledged = acknowledgements.split_acknowledged(own_issues, stored)
            # Stopped work often causes the other issues, such as a file that seems late.
            unacknowledged.sort(key=lambda issue: issue.what is not IssueKind.WORK_STOPPED)
            trusts[trust.vpd] = {
                "name": trust.name,
                "mode": trust.mode,
                "complete_up_to": _describe_marks(work, trust.vpd),
                "late_steps": late.get(trust.vpd, []),
                "needs_somebody": [
                    issue.as_json
                    for issue in unacknowledged
                    if issue.what is IssueKind.FILE_HELD or not issue.is_transient(now)
                ],
                "acknowledged": [item.as_json() for item in acknowledged],
                "events": dict(bridge.events.get(trust.vpd, {})),
                **await _read_incoming(connection, trust.vpd, holds),
                **await _read_lms(connection, trust, own_issues, holds),
                **await _read_failures(connection, trust.vpd, holds),
            }
    if not (last_run and last_run.is_recent(bridge.clock)):
        for trust in served:
            if last_run or has_overdue_work(bridge.folder / trust.vpd, trusts[trust.vpd], now):
                trusts[trust.vpd]["needs_somebody"].insert(0, describe_missed_run(trust.vpd))
    attention = bool(bridge.waiting_for) or any(needs_attention(trust) for trust in trusts.values())
    return {"exit": ATTENTION if attention else SUCCESS, "waiting_for": bridge.waiting_for, "trusts": trusts}


def _describe_marks(work: WorkState, vpd: str) -> dict[str, str]:
    times = {direction.name.lower(): work.find_complete_up_to(vpd, direction) for direction in Direction}
    return {direction: time.astimezone(LONDON).isoformat() if time else "" for direction, time in times.items()}


async def _read_incoming(connection: AsyncConnection, vpd: str, holds: Mapping[str, bool]) -> dict[str, Any]:
    has_requests = holds[full_file_requests.HAS_REQUESTS]
    parked = await competency.list_parked(connection, vpd) if holds[competency.HAS_PARKED] else []
    return {
        "files": await ingest.list_all(connection, vpd),
        "absent": await roster.list_absent(connection, vpd) if holds[roster.HAS_ABSENT] else [],
        "alarms": await calendar_monitor.list_alarms(connection, vpd) if holds[calendar_monitor.HAS_ALARMS] else [],
        "requests": await full_file_requests.list_requests(connection, vpd) if has_requests else [],
        "people": await people.count_by_state(connection, vpd),
        "decisions": await competency.count_by_verdict(connection, vpd),
        "parked": [record.to_json() for record in parked],
    }


async def _read_lms(
    connection: AsyncConnection, trust: TrustConfig, issues: list[Issue], holds: Mapping[str, bool]
) -> dict[str, Any]:
    vpd = trust.vpd
    counts = await report_store.count_by_state(connection, vpd)
    findings = list((await site_store.load_states(connection, [vpd]))[vpd].findings)
    if holds[finding_store.HAS_FINDINGS]:
        findings += [finding for _, finding in await finding_store.list_findings(connection, [trust])]
    warnings = (
        await report_store.count_account_warnings(connection, vpd) if holds[report_store.HAS_ACCOUNT_WARNINGS] else {}
    )
    pending = {"matches": 0, "suspensions": 0}
    if holds[report_store.HAS_QUESTIONS]:
        pending = await report_store.count_pending_decisions(connection, vpd)
    differences = sum(issue.number for issue in issues if issue.what is IssueKind.DIFFERENCES)
    return {
        "accounts": counts["accounts"],
        "account_warnings": warnings,
        "operator": pending,
        "findings": [{"code": finding.code, "sentence": finding.sentence} for finding in dict.fromkeys(findings)],
        "certifications": counts["certification"],
        "evidence": counts["evidence"],
        "reconciliation": await reconciliation.describe_latest(connection, vpd, differences),
        "completions": counts["completions"],
    }


async def _read_failures(connection: AsyncConnection, vpd: str, holds: Mapping[str, bool]) -> dict[str, Any]:
    answers = {"open": 0, "overdue": 0, "unmatched": 0}
    if holds[stats.HAS_UNSETTLED]:
        answers = await stats.attention_counts(connection, vpd)
    letters: list[dict[str, Any]] = []
    if holds[console.HAS_OPEN_LETTERS]:
        from services.console.dead_letters.views import to_summary  # noqa: PLC0415 - slow, and rarely needed

        letters = [to_summary(row).to_json() for row in await console.list_letters(connection, vpd)]
    return {
        "refused_by_esr": await stats.count_refused(connection, vpd) if holds[stats.HAS_REFUSED] else {},
        "answers_of_esr": answers,
        "dead_letters": dict(Counter(letter["code"] for letter in letters)),
        "dead_letter_list": letters,
    }


def needs_attention(trust: dict[str, Any]) -> bool:
    """Return whether a trust has open issues, or unfinished work whose cause is unacknowledged.

    Running services report unfinished work only after a grace period. A one-shot run has already ended, so no grace
    period applies.
    """
    if has_current_issues(trust["needs_somebody"]):
        return True
    acknowledged = {issue["what"] for issue in trust["acknowledged"]}
    statuses = {file["status"] for file in trust["files"]}
    unfinished = (
        (
            trust["accounts"].get("waiting") and trust.get("mode") != "plan",
            {IssueKind.LMS_WAITS, IssueKind.ACCOUNTS_MISSING, IssueKind.MATCHES, IssueKind.SUSPENSIONS},
        ),
        (trust["dead_letters"], {IssueKind.DEAD_LETTERS}),
        (
            statuses - {"complete", "discarded", "held", "quarantined", "refused"},
            {IssueKind.FILE_STUCK, IssueKind.FILE_LOST},
        ),
    )
    return any(work and acknowledged.isdisjoint(causes) for work, causes in unfinished)
