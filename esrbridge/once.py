"""One-shot mode: processes all pending work for a folder of trusts in a single process."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import Any

from rich.console import Console

from esrbridge import last_run
from esrbridge.embedded import Bridge, open_bridge
from esrbridge.folder import CONFIG, NOW, STATE, clock_at, log_file
from esrbridge.folder_lock import lock_folder
from esrbridge.folder_settings import record_settings
from esrbridge.lms import embedded_site
from esrbridge.progress import progress_bars
from esrbridge.reports.report import HAS_ISSUE_HISTORY, collect_report
from esrbridge.wait_for_uploads import wait_for_writers
from services.console.issues import acknowledgements
from services.console.notifications.recipients import list_channels
from shared.common.clock import Clock
from shared.common.transient_errors import get_error_code
from shared.config import load_config
from shared.contracts.attention.issues import Issue, end_grace_periods
from shared.db.engine import autocommit
from shared.errors import StorageUnavailableError
from shared.settings.secrets import verify_secrets

__all__ = ["CONFIG", "NOW", "STATE", "clock_at", "log_file", "run_once", "with_bridge"]


async def run_once(
    folder: Path,
    now: datetime | None,
    screen: Console,
    *,
    bars: bool,
    on_disk_error: Callable[[dict[str, Any]], None] | None = None,
) -> dict[str, Any]:
    """Process all pending work in ``folder`` and return the report.

    A disk error is raised once the other work is done, after ``on_disk_error`` has been given the report.
    """

    async def work(bridge: Bridge) -> dict[str, Any]:
        notify = partial(_record_and_notify, bridge, is_after_pause=last_run.is_after_pause(folder, bridge.clock))
        try:
            with progress_bars(screen, shown=bars) as on_progress:
                await bridge.until_idle(on_progress)
        except (OSError, StorageUnavailableError) as error:
            if get_error_code(error) == StorageUnavailableError.code:  # nobody may be reading this run's output
                report = await collect_report(bridge, on_issues=notify)
                if on_disk_error:
                    on_disk_error(report)
            raise
        return await collect_report(bridge, on_issues=notify)

    await asyncio.to_thread(wait_for_writers, folder, load_config(folder / CONFIG))
    return await with_bridge(folder, clock_at(now, folder), work)


async def _record_and_notify(
    bridge: Bridge, issues: list[Issue], holds: Mapping[str, bool], *, is_after_pause: bool
) -> bool:
    """Do at the end of a run what a running console does every minute. Return whether notifications were tried."""
    if issues or holds[acknowledgements.HAS_ACKNOWLEDGEMENTS] or holds[HAS_ISSUE_HISTORY]:
        from services.console.issues import history  # noqa: PLC0415 - imports the API's models

        async with autocommit(bridge.components["console"].work.engine) as connection:
            covered = await acknowledgements.reconcile_acknowledgements(connection, issues, complete=True)
            unacknowledged = [issue for issue in issues if issue.cause not in covered]
            await history.record_night_issues(connection, end_grace_periods(unacknowledged), bridge.clock.now())
    if not list_channels(bridge.config):
        return False
    from esrbridge.notifications import create_notifier  # noqa: PLC0415 - imports FastAPI

    await create_notifier(bridge).run_one_shot(is_after_pause=is_after_pause)
    return True


async def with_bridge(
    folder: Path, clock: Clock, work: Callable[[Bridge], Awaitable[dict[str, Any]]], *, counts_events: bool = True
) -> dict[str, Any]:
    """Open a folder's embedded bridge and call ``work`` with it. Only a run's report needs ``counts_events``.

    Raises ConfigurationError.
    """
    config = load_config(folder / CONFIG)
    verify_secrets(config)
    with lock_folder(folder), log_file(folder):
        async with open_bridge(config, folder, clock, site=embedded_site, counts_events=counts_events) as bridge:
            await record_settings(bridge.database, folder)
            return await work(bridge)
