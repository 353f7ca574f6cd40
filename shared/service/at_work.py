"""A service at work: its parts are built anew, in the same process, when the settings they are built from change."""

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
"""Seconds before the database is asked again whether the settings are current, when it did not answer."""

Show = Callable[[Component, Loops], None]
"""Puts the HTTP face of what was built in place of the former."""

log = structlog.get_logger(__name__)


class AtWork:
    """Runs what a service is made of under the settings in force."""

    def __init__(self, build: Build, context: Context, follower: Follower, every: float, show: Show) -> None:
        self._build = build
        self._context = context
        self._follower = follower
        self._every = every
        self._show = show
        self._loops: Loops | None = None

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Work until left. Raises ConfigurationError when nothing can be built from the settings."""
        self._change_over()
        task = asyncio.create_task(self._follow(), name="settings")
        try:
            yield
        finally:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)

    def wake(self) -> None:
        """Let jobs look for work: somebody asked for something that may be work for them."""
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
            signal.raise_signal(signal.SIGTERM)  # as for any other loop: a half-dead service helps nobody
            raise

    def _changes_over(self) -> bool:
        try:
            self._change_over()
        except ConfigurationError as error:
            # Each trust's part was examined before; this is about what all have in common, such as the console's.
            log.error("settings not taken up", code=error.code)  # noqa: TRY400 - the sentence stands in the settings' faults
            return False
        return True

    def _change_over(self) -> None:
        """Build everything anew. What was built before goes on until the caller ends it."""
        config = self._follower.config
        component = self._build(replace(self._context, config=config))
        figures = measuring(component, self._context.broker, config.trusts)
        component = replace(component, jobs=(*component.jobs, figures))
        known = None if self._follower.fixed else frozenset(trust.vpd for trust in config.known)
        self._loops = Loops(component, self._every, self._current, known)
        component.work.metrics.clear_trust_gauges()
        self._show(component, self._loops)

    async def _current(self) -> None:
        """Return when the settings are current; when they are not, whoever waits here is about to be replaced."""
        while True:
            try:
                if await self._follower.is_current():
                    return
            except Exception as error:
                if not is_transient(error):
                    raise
                log.warning("settings wait", code=code_of(error))
            await asyncio.sleep(PAUSE)
