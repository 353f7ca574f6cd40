"""Runs a folder's bridge behind its console, and closes it whenever a command needs the folder."""

import asyncio
import time
from collections.abc import Callable
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Final

import structlog
from starlette.types import ASGIApp

from esrbridge.embedded import Bridge, open_bridge
from esrbridge.folder import CONFIG, STATE, log_file
from esrbridge.folder_console.gate import PageGate
from esrbridge.folder_database import apply_go_lives
from esrbridge.folder_lock import is_command_waiting, try_lock_for_console
from esrbridge.folder_settings import record_settings
from esrbridge.lms import embedded_site
from esrbridge.notifications import create_notifier
from services.console.attention import SettingsErrors
from shared.common.clock import Clock
from shared.config import BridgeConfig, load_config
from shared.config.loading import read_settings
from shared.errors import BridgeError, ConfigurationError
from shared.settings.parts import split_config
from shared.settings.secrets import verify_secrets
from shared.settings.watching import FileSignatures, read_signatures

POLL_SECONDS: Final = 0.25
IDLE_RUN_SECONDS: Final = 5.0
"""The time between looks for new files and due steps."""
FOLLOW_UP_SECONDS: Final = 60.0
"""For this long after an operator's action the bridge runs without pauses, because bulk replays are paced."""
SETTLE_SECONDS: Final = 5.0
"""A file counts as complete once it has not changed for this long."""
RETRY_SECONDS: Final = 30.0

log = structlog.get_logger(__name__)


class FolderRunner:
    """Does a folder's work as it becomes due, as the services would."""

    def __init__(
        self,
        folder: Path,
        clock: Clock,
        create_pages: Callable[[Bridge, SettingsErrors], ASGIApp],
        report: Callable[[str], None],
    ) -> None:
        """Raises ConfigurationError if the settings are invalid. ``report`` prints a line in the terminal."""
        self.gate = PageGate()
        self._folder = folder
        self._clock = clock
        self._create_pages = create_pages
        self._report = report
        self._faults: dict[str, list[str]] = {}
        self._config, self._signatures = self._load_settings()

    async def run(self) -> None:
        """Run until cancelled."""
        while True:
            with try_lock_for_console(self._folder) as is_locked:
                if is_locked:
                    self._reload_settings()
                    with log_file(self._folder):
                        await self._run_bridge()
            await asyncio.sleep(POLL_SECONDS)

    async def _run_bridge(self) -> None:
        """Serve the pages and work, until a command waits or the settings change."""
        async with AsyncExitStack() as stack:
            bridge = await stack.enter_async_context(
                open_bridge(self._config, self._folder, self._clock, site=embedded_site, settle_seconds=SETTLE_SECONDS)
            )
            await record_settings(bridge.database, self._folder)
            notifier = create_notifier(bridge)
            stack.push_async_callback(notifier.close)
            await stack.enter_async_context(self.gate.serve(self._create_pages(bridge, lambda: self._faults)))
            next_run = follow_up_until = 0.0
            while not is_command_waiting(self._folder) and not self._reload_settings():
                if self.gate.action_received.is_set():
                    self.gate.action_received.clear()
                    if await apply_go_lives(bridge.database, self._config) != bridge.config:
                        return
                    next_run, follow_up_until = 0.0, time.monotonic() + FOLLOW_UP_SECONDS
                if time.monotonic() >= next_run:
                    pause = 1.0 if time.monotonic() < follow_up_until else IDLE_RUN_SECONDS
                    try:
                        await bridge.until_idle(at_once=False)
                        await notifier.run()
                    except Exception as error:  # noqa: BLE001 - an unattended console must go on with the next night
                        pause = RETRY_SECONDS
                        self._report_failure(error)
                    next_run = time.monotonic() + pause
                await asyncio.sleep(POLL_SECONDS)

    def _report_failure(self, error: Exception) -> None:
        # Only the bridge's own errors are known to be free of personal data.
        reason = str(error) if isinstance(error, BridgeError) else type(error).__name__
        log.error("folder run failed", error=reason)
        self._report(
            f"The bridge stopped on an error, and tries again in {RETRY_SECONDS:.0f} seconds: {reason}. "
            f"See {self._folder / STATE / 'bridge.log'}"
        )

    def _load_settings(self) -> tuple[BridgeConfig, FileSignatures]:
        signatures = read_signatures(split_config(read_settings(self._folder / CONFIG)).files)
        config = load_config(self._folder / CONFIG)
        verify_secrets(config)
        return config, signatures

    def _reload_settings(self) -> bool:
        """Adopt the settings if their files have changed and they are valid. Return whether they were adopted."""
        signatures = read_signatures(self._signatures)
        if signatures == self._signatures:
            return False
        self._signatures = signatures
        try:
            self._config, self._signatures = self._load_settings()
        except ConfigurationError as error:
            self._report(f"The previous settings are still active. {error}")
            self._faults = {trust.vpd: [error.sentence] for trust in self._config.trusts}
            return False
        self._faults = {}
        return True
