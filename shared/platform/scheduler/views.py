"""Formats a scheduled run as JSON, for HTTP, the command line and reports alike."""

from collections.abc import Iterable
from datetime import datetime
from typing import Any

from shared.common.clock import LONDON
from shared.common.credentials import describe_credential
from shared.platform.scheduler.schedule import Step, is_late
from shared.platform.scheduler.store import PENDING, AnyRow


def describe_run(row: AnyRow, step: Step | None, now: datetime, manual_runs: Iterable[AnyRow]) -> dict[str, Any]:
    """Return one day of one step as JSON. Times are UK local times with their offset."""
    open_late = row.state in PENDING and step is not None and is_late(step, row.due_at, now)
    return {
        "step": row.step,
        "day": row.day.isoformat(),
        "state": row.state,
        "due_at": _format_local(row.due_at),
        "late": open_late or row.late,
        "started_at": _format_local(row.started_at),
        "ended_at": _format_local(row.ended_at),
        "attempts": row.attempts,
        "result": row.result,
        "code": row.code,
        "covered_by": row.covered_by.isoformat() if row.covered_by else None,
        "asked": [
            {
                "at": _format_local(run.asked_at),
                "who": run.who,
                **describe_credential(run.credential),
                "why": run.why,
                "ended_at": _format_local(run.ended_at),
                "result": run.result,
                "code": run.code,
            }
            for run in manual_runs
        ],
    }


def _format_local(timestamp: datetime | None) -> str | None:
    return timestamp.astimezone(LONDON).isoformat() if timestamp else None
