"""Builds the machine-readable report of a one-shot run. It contains no personal data."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from copy import deepcopy
from pathlib import Path
from typing import Any, Final, Protocol

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.exit_codes import ATTENTION, SUCCESS
from esrbridge.folder import select_trusts
from esrbridge.last_run import read_last_run
from esrbridge.reports.late_steps import (
    describe_missed_run,
    find_stuck_steps,
    has_overdue_work,
    list_due_conditions,
    list_late_steps,
)
from services.console.attention import list_paused_issues
from services.console.issues import acknowledgements
from services.console.schema import NIGHT_ISSUES, TASK_MARKS
from shared.common.clock import LONDON, Clock
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.attention.declaration import Category
from shared.contracts.attention.issues import Issue, IssueKind, list_alarms
from shared.db.conditions import check_conditions, has_rows
from shared.platform.features.declaration import StatusRequest, load_services
from shared.platform.features.issues import IssueFinder
from shared.platform.progress.model import Direction, WorkState, find_stopped_work
from shared.platform.task_causes import find_causes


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
_HAS_TASK_MARKS: Final = has_rows(TASK_MARKS.fullname)


class _StatusReader:
    """Reads what the features of all services declare, on one connection."""

    def __init__(self, connection: AsyncConnection, source: ReportSource, trusts: Sequence[TrustConfig]) -> None:
        self._connection = connection
        self._source = source
        self._trusts = trusts
        self._now = source.clock.now()
        self._services = load_services()
        self._finder = IssueFinder(*self._services)
        self._parts = [part for service in self._services for part in service.status]
        self.holds: dict[str, bool] = {}

    async def check_conditions(self) -> None:
        """Check all conditions in one statement. Most parts are empty on most days, and this saves their queries."""
        conditions = [acknowledgements.HAS_ACKNOWLEDGEMENTS, HAS_ISSUE_HISTORY, _HAS_TASK_MARKS]
        conditions += self._finder.conditions
        conditions += [part.when for part in self._parts]
        conditions += list_due_conditions(self._services)
        self.holds = await check_conditions(self._connection, conditions, self._now)

    async def list_late_steps(self, trust: TrustConfig) -> list[dict[str, Any]]:
        return await list_late_steps(self._connection, self._services, trust, self._source.clock, self.holds)

    async def load_work(self) -> WorkState:
        return await self._finder.work.load(self._connection, self._trusts, self._now)

    async def list_issues(self, work: WorkState) -> list[Issue]:
        """Return the trusts' issues, acknowledged or not."""
        issues = await self._finder.find_declared(self._connection, self._trusts, self._now, self.holds)
        issues += find_stopped_work(work, issues, self._now)
        vpds = {trust.vpd for trust in self._trusts}
        return [issue for issue in issues if issue.number and issue.vpd in vpds]

    async def read_tasks(
        self,
        trust: TrustConfig,
        issues: Sequence[Issue],
        acknowledged: Sequence[acknowledgements.Acknowledgement],
        *,
        is_run: bool,
    ) -> tuple[Sequence[Issue], dict[str, Any]]:
        """Return the issues as the list of tasks has them, and its totals. A run also records the tasks' ages."""
        has_tasks = acknowledged or any(issue.category is Category.TASK for issue in issues)
        if trust not in self._trusts or not (has_tasks or self.holds[_HAS_TASK_MARKS]):
            return issues, {"open": 0, "due_today": 0, "overdue": 0, "set_aside": 0, "owners": {}, "kinds": {}}
        from services.console.tasks import rules, store  # noqa: PLC0415 - imports the API's models

        readers = [reader for service in self._services for reader in service.task_causes]
        causes = await find_causes(readers, self._connection, trust, self._now)
        sources = rules.TaskSources(issues, causes, acknowledged, trust.calendar.extra_holidays)
        tasks = await store.load_tasks(self._connection, trust.vpd, sources, self._now)
        if is_run:
            await store.record_tasks(self._connection, trust.vpd, tasks, self._now)
        return rules.select_listed(issues, tasks), rules.count_tasks(tasks, self._source.clock.today()).to_json()

    async def read_parts(self, trust: TrustConfig, issues: Sequence[Issue]) -> dict[str, Any]:
        """Return the keys that the features add to a trust's report."""
        report: dict[str, Any] = {}
        for part in self._parts:
            if self.holds[part.when]:
                values = await part.read(StatusRequest(self._connection, trust, issues, self._now))
            else:
                values = deepcopy(part.otherwise)
            for key, value in values.items():
                if key in report:
                    report[key] += [item for item in value if item not in report[key]]
                else:
                    report[key] = value
        return report


async def collect_report(bridge: ReportSource, vpd: str = "", on_issues: OnIssues | None = None) -> dict[str, Any]:
    """Build the report for one trust or all trusts. The schema is documented in ``docs/reference/cli.md``.

    Raises ConfigurationError.
    """
    selected = select_trusts(bridge.config, vpd)
    served = [trust for trust in selected if bridge.config.trust(trust.vpd)]
    now = bridge.clock.now()
    last_run = read_last_run(bridge.folder)
    async with bridge.database.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
        reader = _StatusReader(connection, bridge, served)
        await reader.check_conditions()
        late = {trust.vpd: await reader.list_late_steps(trust) for trust in served}
        work = await reader.load_work()
        stuck = [issue for vpd, steps in late.items() for issue in find_stuck_steps(vpd, steps, last_run)]
        stuck += list_paused_issues(bridge.config)
        issues = await reader.list_issues(work) + stuck
        if on_issues and await on_issues(issues, reader.holds):
            issues = await reader.list_issues(work) + stuck
        stored = {}
        if reader.holds[acknowledgements.HAS_ACKNOWLEDGEMENTS]:
            stored = await acknowledgements.load_all(connection)
        trusts: dict[str, dict[str, Any]] = {}
        for trust in selected:
            own_issues = [issue for issue in issues if issue.vpd == trust.vpd]
            unacknowledged, acknowledged = acknowledgements.split_acknowledged(own_issues, stored)
            listed, totals = await reader.read_tasks(trust, unacknowledged, acknowledged, is_run=on_issues is not None)
            trusts[trust.vpd] = {
                "name": trust.name,
                "mode": trust.mode,
                "complete_up_to": _describe_marks(work, trust.vpd),
                "late_steps": late.get(trust.vpd, []),
                "needs_somebody": _describe_issues(listed),
                "acknowledged": [item.as_json() for item in acknowledged],
                "tasks": totals,
                "events": dict(bridge.events.get(trust.vpd, {})),
                **await reader.read_parts(trust, own_issues),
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


def _describe_issues(issues: Sequence[Issue]) -> list[dict[str, str | int]]:
    # Stopped work often causes the other issues, such as a file that seems late.
    stopped_first = sorted(issues, key=lambda issue: issue.what is not IssueKind.WORK_STOPPED)
    return [issue.as_json for issue in stopped_first]


def needs_attention(trust: dict[str, Any]) -> bool:
    """Return whether a trust has an open incident, or unfinished work whose cause is unacknowledged.

    Running services report unfinished work only after a grace period. A one-shot run has already ended, so no grace
    period applies.
    """
    if list_alarms(trust):
        return True
    acknowledged = {issue["what"] for issue in trust["acknowledged"]}
    statuses = {file["status"] for file in trust["files"]}
    unfinished = statuses - {"complete", "discarded", "held", "quarantined", "refused"}
    return bool(unfinished) and acknowledged.isdisjoint({IssueKind.FILE_STUCK, IssueKind.FILE_LOST})
