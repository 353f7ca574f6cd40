"""Builds the machine-readable report of a one-shot run. It contains no personal data."""

from collections.abc import Mapping
from typing import Any, Protocol

from esrbridge.exit_codes import ATTENTION, SUCCESS
from esrbridge.folder import select_trusts
from esrbridge.reports.issues import read_issues
from esrbridge.schedules import create_run_histories
from services.competency import store as competency
from services.confirmations import store as confirmations
from services.console import store as console
from services.console.dead_letters import actions
from services.ingest import store as ingest
from services.ingest.arrival import calendar_monitor
from services.ingest.checking import roster
from services.ingest.lms.finding_store import list_findings
from services.ingest.to_esr.full_file_requests import list_requests
from services.outbound import store as outbound
from services.outbound.accounts.commands import count_pending_decisions
from services.outbound.lms import connection_state
from services.outbound.reconciliation import status as reconciliation
from services.people import store as people
from shared.common.clock import Clock
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.issues import IssueKind, has_current_issues
from shared.db.engine import TrustReader
from shared.platform.scheduler.history import RunHistory


class ReportSource(Protocol):
    """The source of a report: a running bridge, or the tables of a stopped one."""

    @property
    def config(self) -> BridgeConfig: ...  # noqa: D102
    @property
    def clock(self) -> Clock: ...  # noqa: D102
    @property
    def readers(self) -> Mapping[str, TrustReader]: ...  # noqa: D102
    @property
    def events(self) -> Mapping[str, Mapping[str, int]]: ...  # noqa: D102
    @property
    def waiting_for(self) -> str: ...  # noqa: D102


async def collect_report(bridge: ReportSource, vpd: str = "") -> dict[str, Any]:
    """Build the report for one trust or all trusts.

    The schema is documented in ``docs/cli.md``. Raises ConfigurationError.
    """
    histories = create_run_histories(bridge.config, bridge.clock)
    trusts = {trust.vpd: await _trust_report(bridge, histories, trust) for trust in select_trusts(bridge.config, vpd)}
    attention = bool(bridge.waiting_for) or any(needs_attention(trust) for trust in trusts.values())
    return {"exit": ATTENTION if attention else SUCCESS, "waiting_for": bridge.waiting_for, "trusts": trusts}


async def _trust_report(
    bridge: ReportSource, histories: Mapping[str, RunHistory], trust: TrustConfig
) -> dict[str, Any]:
    readers, vpd = bridge.readers, trust.vpd
    async with readers["ingest"].trust(vpd) as connection:
        files = await ingest.list_all(connection, vpd)
        absent = await roster.list_absent(connection, vpd)
        alarms = await calendar_monitor.list_alarms(connection, vpd)
        requests = await list_requests(connection, vpd)
        feed_findings = [finding for _, finding in await list_findings(connection, [trust])]
    async with readers["people"].trust(vpd) as connection:
        states = await people.count_by_state(connection, vpd)
    async with readers["competency"].trust(vpd) as connection:
        verdicts = await competency.count_by_verdict(connection, vpd)
        parked = await competency.list_parked(connection, vpd)
    async with readers["outbound"].trust(vpd) as connection:
        counts = await outbound.count_by_state(connection, vpd)
        account_warnings = await outbound.count_account_warnings(connection, vpd)
        questions = await count_pending_decisions(connection, vpd)
        lms_state = (await connection_state.load(connection, [vpd]))[vpd]
        lms_check = await reconciliation.get_status(connection, vpd, bridge.clock.now())
    async with readers["confirmations"].trust(vpd) as connection:
        refused = await confirmations.count_refused(connection, vpd)
        confirmation_issues = await confirmations.attention_counts(connection, vpd)
    async with readers["console"].trust(vpd) as connection:
        letters = [actions.to_summary(row) for row in await console.list_letters(connection, vpd)]
        by_code = await console.count_by_code(connection, vpd)
    now = bridge.clock.now()
    issues, acknowledged = await read_issues(readers, trust, now)
    late_steps: list[dict[str, Any]] = []
    for service, history in histories.items():
        async with readers[service].trust(vpd) as connection:
            late_steps += await history.list_late(connection, vpd)
    return {
        "name": trust.name,
        "mode": trust.mode,
        "files": files,
        "absent": absent,
        "alarms": alarms,
        "requests": requests,
        "late_steps": late_steps,
        "needs_somebody": [
            issue.as_json for issue in issues if issue.what is IssueKind.FILE_HELD or not issue.is_transient(now)
        ],
        "acknowledged": [item.as_json() for item in acknowledged],
        "people": states,
        "accounts": counts["accounts"],
        "account_warnings": account_warnings,
        "operator": questions,
        "findings": [
            {"code": finding.code, "sentence": finding.sentence}
            for finding in dict.fromkeys((*lms_state.findings, *feed_findings))
        ],
        "certifications": counts["certification"],
        "evidence": counts["evidence"],
        "reconciliation": lms_check["latest"],
        "completions": counts["completions"],
        "refused_by_esr": refused,
        "answers_of_esr": confirmation_issues,
        "decisions": verdicts,
        "events": dict(bridge.events.get(vpd, {})),
        "parked": parked,
        "dead_letters": by_code,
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
