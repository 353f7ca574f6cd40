"""Decides when a trust's tables are made. No I/O."""

from datetime import datetime
from typing import Final

from services.console.warehouse.store import StoredSet
from shared.contracts.warehouse.sources import NightState
from shared.platform.scheduler.schedule import compute_due_at

LATEST_TIME: Final = "08:00"
"""From then on, a night's tables no longer wait for the check of its outcomes."""


def is_due(
    newest: StoredSet | None, night: NightState, now: datetime, *, is_idle: bool = False, is_planning: bool = False
) -> bool:
    """Whether to make today's set: once the night is over, and again if more of it has arrived or been verified.

    A folder's run asks only when it ``is_idle``. The outcomes of a trust that ``is_planning`` are never checked.
    """
    today = now.date()
    is_over = night.is_checked or is_idle
    if newest is None or newest.day < today:
        return is_over or now >= compute_due_at(today, LATEST_TIME)
    has_more = night.file_no != newest.file_no or len(night.doubts) < len(newest.doubts)
    return newest.day == today and has_more and (is_over or is_planning)
