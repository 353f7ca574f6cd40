"""Rebuilds a running service's component, in the same process, when its settings change."""

import asyncio
import signal
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Final

import structlog

from shared.common.transient_errors import get_error_code, is_transient, safe_log_message
from shared.config import BridgeConfig, TrustConfig
from shared.config.console import EVERY_TRUST
from shared.messaging.message import Message
from shared.platform.service import marks
from shared.platform.service.authentication import find_sender_faults
from shared.platform.service.component import BackgroundTask, Build, Component, Context
from shared.platform.service.loops import ServiceLoops
from shared.platform.service.metrics_collector import create_metrics_task
from shared.settings.config_source import ConfigSource
from shared.settings.service_faults import ServiceFault, group_for_storing

RETRY_DELAY_SECONDS: Final = 0.2
"""The delay before checking the settings again after a database error."""

InstallRoutes = Callable[[Component, ServiceLoops], None]
"""Replaces the HTTP routes with those of a rebuilt component."""

log = structlog.get_logger(__name__)


class ServiceReloader:
    """Runs a service's component with the active settings, and rebuilds it when they change."""

    def __init__(
        self,
        build: Build,
        context: Context,
        follower: ConfigSource,
        interval_seconds: float,
        install_routes: InstallRoutes,
    ) -> None:
        self._build = build
        self._context = context
        self._follower = follower
        self._interval_seconds = interval_seconds
        self._install_routes = install_routes
        self._loops: ServiceLoops | None = None
        self._built_with = BridgeConfig()

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run until the context exits. Raises ConfigurationError if the component cannot be built."""
        self._reload()
        task = asyncio.create_task(self._watch_settings(), name="settings")
        try:
            yield
        finally:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)

    def wake(self) -> None:
        """Wake the background tasks, because a request may have created work for them."""
        if self._loops is not None:
            self._loops.wake()

    async def _watch_settings(self) -> None:
        try:
            while loops := self._loops:
                async with loops.running():
                    await self._follower.wait_for_change()
                    self._reload()
        except Exception:
            log.exception("loop crashed", job="settings")
            signal.raise_signal(signal.SIGTERM)  # as for any other loop: exit rather than run half-dead
            raise

    def _reload(self) -> None:
        """Apply the new settings. A trust whose own cannot be applied keeps its previous ones, or is left out.

        If that fails too, the process ends: the running component may grant rights that have been revoked.
        """
        config = self._follower.config
        try:
            self._rebuild(config)
        except Exception as error:
            usable = {trust.vpd: trust for trust in config.trusts if self._can_build(config, trust)}
            if len(usable) == len(config.trusts):  # no single trust is the cause
                usable = {}
            if not usable and self._loops is None:
                raise
            log.error("configuration reload failed", code=get_error_code(error), error=safe_log_message(error))  # noqa: TRY400 - keeps the cause
            previous = {trust.vpd: trust for trust in self._built_with.trusts if config.trust(trust.vpd)}
            self._rebuild(config.model_copy(update={"trusts": tuple((previous | usable).values())}))

    def _can_build(self, config: BridgeConfig, trust: TrustConfig) -> bool:
        try:
            self._build(replace(self._context, config=config.model_copy(update={"trusts": (trust,)})))
        except Exception:  # noqa: BLE001 - no fault in one trust's settings may stop the others
            return False
        return True

    def _rebuild(self, config: BridgeConfig) -> None:
        """Rebuild the component. The previous one keeps running until the caller stops it."""
        component = self._build(replace(self._context, config=config, relay_key=self._follower.relay_key))
        metrics_task = create_metrics_task(component, self._context.broker, config.trusts)
        writer = marks.MarkWriter(component, config.trusts, self._interval_seconds)
        mark_task = BackgroundTask(marks.JOB, lambda: writer.run(loops.progress), when=writer.get_condition)
        component = replace(component, jobs=(*component.jobs, mark_task, metrics_task))
        _drop_obsolete_messages(component, config)
        component.work.outbox.bundles_events = True
        known = None if self._follower.is_static else frozenset(trust.vpd for trust in config.known)
        if self._loops is not None:
            self._loops.successor = component
        loops: ServiceLoops = ServiceLoops(component, self._interval_seconds, self._wait_for_current_settings, known)
        self._loops = loops
        component.work.metrics.clear_trust_gauges()
        self._install_routes(component, self._loops)
        self._built_with = config
        self._report_faults(component, is_fallback=config is not self._follower.config)

    def _report_faults(self, component: Component, *, is_fallback: bool) -> None:
        config = self._follower.config
        faults = list(component.find_faults())
        if component.sender_routes:
            faults += find_sender_faults(config, self._context.api_token)
        for fault in faults:
            log.error("secret unusable", vpd=fault.trust, error=fault.text)
        if is_fallback:  # without the cause, which may be about another trust
            text = f"{component.name} could not apply the new settings. Its log has the cause"
            stale = [trust.vpd for trust in config.trusts if self._built_with.trust(trust.vpd) != trust]
            faults += [ServiceFault(vpd, text) for vpd in stale or [EVERY_TRUST]]
        served = [trust.vpd for trust in config.trusts]
        self._follower.report_faults(group_for_storing(component.name, faults, served))

    async def _wait_for_current_settings(self) -> None:
        """Wait until the settings are current. If they are stale, the waiting consumer is about to be replaced."""
        while True:
            try:
                if await self._follower.is_current():
                    return
            except Exception as error:
                if not is_transient(error):
                    raise
                log.warning("configuration check failed, retrying", code=get_error_code(error))
            await asyncio.sleep(RETRY_DELAY_SECONDS)


def _drop_obsolete_messages(component: Component, config: BridgeConfig) -> None:
    """Keep queued messages from contradicting an import. The broker cannot be emptied for one trust."""

    def is_obsolete(message: Message) -> bool:
        if message.vpd not in config.pauses:
            return False
        timestamp = 0 if message.replay else message.timestamp  # a replay has the time of the original
        return config.pauses[message.vpd].is_obsolete(timestamp, component.work.clock.now())

    for consumer in component.consumers:
        if config.pauses:
            consumer.is_obsolete = is_obsolete
