"""Rebuilds a running service's component, in the same process, when its settings change."""

import asyncio
import signal
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Final

import structlog

from shared.errors import ConfigurationError
from shared.service.component import Build, Component, Context
from shared.service.loops import Loops
from shared.service.measuring import measuring
from shared.settings.follower import Follower
from shared.transient import code_of, is_transient

PAUSE: Final = 0.2
"""The delay before checking the settings again after a database error."""

Show = Callable[[Component, Loops], None]
"""Replaces the HTTP routes with those of a rebuilt component."""

log = structlog.get_logger(__name__)


class AtWork:
    """Runs a service's component with the active settings, and rebuilds it when they change."""

    def __init__(self, build: Build, context: Context, follower: Follower, every: float, show: Show) -> None:
        self._build = build
        self._context = context
        self._follower = follower
        self._every = every
        self._show = show
        self._loops: Loops | None = None

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run until the context exits. Raises ConfigurationError if the component cannot be built."""
        self._change_over()
        task = asyncio.create_task(self._follow(), name="settings")
        try:
            yield
        finally:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)

    def wake(self) -> None:
        """Wake the background tasks, because a request may have created work for them."""
        if self._loops is not None:
            self._loops.wake()

    async def _follow(self) -> None:
        try:
            while loops := self._loops:
                async with loops.running():
                    await self._follower.changed()
                    while not self._changes_over():
                        await self._follower.changed()
        except Exception:
            log.exception("loop ended", job="settings")
            signal.raise_signal(signal.SIGTERM)  # as for any other loop: exit rather than run half-dead
            raise

    def _changes_over(self) -> bool:
        try:
            self._change_over()
        except ConfigurationError as error:
            # Each trust's section was already validated; this error is in shared settings, such as the console's.
            log.error("settings not taken up", code=error.code)  # noqa: TRY400 - the sentence stands in the settings' faults
            return False
        return True

    def _change_over(self) -> None:
        """Rebuild the component. The previous one keeps running until the caller stops it."""
        config = self._follower.config
        component = self._build(replace(self._context, config=config))
        figures = measuring(component, self._context.broker, config.trusts)
        component = replace(component, jobs=(*component.jobs, figures))
        known = None if self._follower.fixed else frozenset(trust.vpd for trust in config.known)
        self._loops = Loops(component, self._every, self._current, known)
        component.work.metrics.clear_trust_gauges()
        self._show(component, self._loops)

    async def _current(self) -> None:
        """Wait until the settings are current. If they are stale, the waiting consumer is about to be replaced."""
        while True:
            try:
                if await self._follower.is_current():
                    return
            except Exception as error:
                if not is_transient(error):
                    raise
                log.warning("settings wait", code=code_of(error))
            await asyncio.sleep(PAUSE)
