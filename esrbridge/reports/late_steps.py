"""Lists a folder's scheduled steps that are late or have failed, and decides which need attention.

A folder that is run once a day has late steps for most of the day, and the next run catches them up.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any

from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.last_run import MAX_RUN_INTERVAL, LastRun
from shared.common.clock import Clock
from shared.common.inboxes import INBOX_FOLDERS
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind
from shared.formats.parsing.names import is_ignored_name
from shared.platform.features.declaration import Service
from shared.platform.scheduler.store import SchedulerStore, has_due_runs


def list_due_conditions(services: Sequence[Service]) -> list[str]:
    """Return the SQL conditions under which a service may have a late step."""
    return [has_due_runs(service.metadata) for service in services]


async def list_late_steps(
    connection: AsyncConnection,
    services: Sequence[Service],
    trust: TrustConfig,
    clock: Clock,
    holds: Mapping[str, bool],
) -> list[dict[str, Any]]:
    """Return a trust's late and failed steps. ``holds`` answers ``list_due_conditions``."""
    late: list[dict[str, Any]] = []
    for service in services:
        if holds[has_due_runs(service.metadata)]:
            from shared.platform.scheduler.history import RunHistory  # noqa: PLC0415 - imports the API models

            scheduled = [declared.schedule(trust) for declared in service.steps]
            steps = {(trust.vpd, step.name): step for step in scheduled if step}
            history = RunHistory(service.name, SchedulerStore(service.metadata), steps, clock)
            late += [step.to_json() for step in await history.list_late(connection, trust.vpd)]
    return late


def find_stuck_steps(vpd: str, late: Sequence[Mapping[str, Any]], last_run: LastRun | None) -> list[Issue]:
    """Return an issue for each late step that a run has tried in vain, or has put off for more than a day."""
    stuck = Counter(
        step["step"]
        for step in late
        if step["late"] and (step["state"] != "due" or (last_run and _is_overdue(step, last_run.business_time)))
    )
    return [Issue(vpd, IssueKind.STEP_LATE, number, step) for step, number in stuck.items()]


def has_overdue_work(inboxes: Path, report: Mapping[str, Any], now: datetime) -> bool:
    """Whether a trust's step, or its very first file, has waited for longer than a daily run explains."""
    if any(_is_overdue(step, now) for step in report["late_steps"]):
        return True
    paths = (path for name in INBOX_FOLDERS.values() for path in (inboxes / name).glob("*"))
    return not report["files"] and any(
        path.is_file()
        and not is_ignored_name(path.name)
        and path.stat().st_mtime < (now - MAX_RUN_INTERVAL).timestamp()
        for path in paths
    )


def describe_missed_run(vpd: str) -> dict[str, str | int]:
    """Return the issue of a folder that nothing runs. It cannot be acknowledged, because one run ends it."""
    return Issue(vpd, IssueKind.STEP_LATE, 1, "not-run").as_json | {
        "meaning": "no run of this folder has finished for more than a day, so new files and steps are waiting",
        "advice": "Run `esrbridge once`, and check whatever should run it every night.",
    }


def _is_overdue(step: Mapping[str, Any], now: datetime) -> bool:
    return now - datetime.fromisoformat(step["due_at"]) > MAX_RUN_INTERVAL
