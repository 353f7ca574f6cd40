"""The real services on PostgreSQL, in one process, with the routes that an operator would call."""

import asyncio
from contextlib import AsyncExitStack, contextmanager
from dataclasses import replace
from functools import partial
from unittest.mock import patch

from esrbridge.embedded import open_bridge
from esrbridge.folder import archive_of
from esrbridge.local_client import create_local_client
from services.outbound import main as outbound
from shared.network.transport.poller import PollSettings
from shared.platform.service.component import Context, Phase
from tests.service.outbound.nights.world import VPD
from tests.support.crashes import CrashInjector, SimulatedCrash, inject_crash
from tests.support.skipped_tasks import check_nothing_was_skipped, run_until_idle
from tests.support.trust_settings import build_bridge_config


class Services:
    def __init__(self, runner, folder, clock, settings):
        self._runner, self._folder, self._clock, self._settings = runner, folder, clock, settings
        self._stack = AsyncExitStack()

    def start(self):
        live = build_bridge_config({"trusts": [self._settings]})
        planning_config = build_bridge_config({"trusts": [self._settings | {"mode": "plan"}]})
        # By the real clock, a feed would still be in backoff some nights after an outage.
        pace = partial(PollSettings, clock=lambda: self._clock.now().timestamp())
        self._stack.enter_context(patch("services.ingest.lms.readers.PollSettings", pace))
        opening = open_bridge(live, self._folder, self._clock)
        self._bridge = bridge = self._runner.run(self._stack.enter_async_context(opening))
        _drop_housekeeping(bridge)
        self._client = create_local_client(bridge, "a.nother")
        self._planning_client = create_local_client(bridge, "a.nother")
        # Only a trust in plan mode has plans. A second outbound saves restarting everything for each.
        context = Context(
            config=planning_config,
            work=bridge.components["outbound"].work,
            broker=bridge.broker,
            clock=bridge.clock,
            reader=bridge.readers["outbound"],
            files=bridge.folder,
            archive=archive_of(bridge.folder),
            embedded=True,
            components=bridge.components,
        )
        self._planning_outbound = outbound.build(context)

    def stop(self):
        self._runner.run(self._stack.aclose())

    def run(self):
        self._runner.run(run_until_idle(self._bridge))

    def run_until_crash(self, kind, number):
        """Start again after a crash at that point. Return whether the run reached it."""
        has_crashed = False
        try:
            with inject_crash(CrashInjector(kind, number)):
                self._runner.run(_run_in_own_task(self._bridge))
        except* SimulatedCrash:
            has_crashed = True
        if has_crashed:
            self.stop()
            self.start()
        return has_crashed

    def check_nothing_was_skipped(self):
        self._runner.run(check_nothing_was_skipped(self._bridge))

    def make_feed_due(self):
        for reset in self._bridge.components["ingest"].feed_resets:
            reset()

    def end_backoff(self):
        self._runner.run(self._bridge.recover())

    def call(self, operation, *path, **fields):
        if "who" in operation.fields:
            fields |= {"who": "a.nother", "why": "agreed"}
        return self._runner.run(self._client.call(operation.at(VPD, *path), **fields))

    @contextmanager
    def in_plan_mode(self):
        live, client = self._bridge.components["outbound"], self._client
        self._replace_outbound(self._planning_outbound, self._planning_client)
        yield
        self._replace_outbound(live, client)

    def _replace_outbound(self, component, client):
        self._runner.run(self._bridge.components["outbound"].leave())
        self._bridge.components["outbound"], self._client = component, client


async def _run_in_own_task(bridge):
    """A crashed transaction's fence then goes with its task, as it would with its process."""
    await asyncio.create_task(run_until_idle(bridge))


def _drop_housekeeping(bridge):
    """These services' nightly steps purge, and report late files. They write to neither side, and only cost time."""
    for name in ("ingest", "console"):
        component = bridge.components[name]
        jobs = tuple(job for job in component.jobs if job.phase is Phase.MAIN)
        bridge.components[name] = replace(component, jobs=jobs)


@contextmanager
def open_services(folder, clock, settings):
    with asyncio.Runner() as runner, patch("esrbridge.task_runner.LMS_ATTEMPTS", 0):  # an outage lasts all night
        services = Services(runner, folder, clock, settings)
        try:
            services.start()
            yield services
        finally:
            services.stop()
