"""The real services on PostgreSQL, in one process, with the routes that an operator would call."""

import asyncio
from contextlib import AsyncExitStack, contextmanager
from dataclasses import replace
from unittest.mock import patch

from esrbridge.embedded import archive_of, open_bridge
from esrbridge.local_client import create_local_client
from services.outbound import main as outbound
from shared.config import BridgeConfig
from shared.platform.service.component import Context, Phase
from tests.service.outbound.nights.world import VPD
from tests.support.skipped_tasks import run_until_idle


class Services:
    def __init__(self, runner, bridge, planning_config):
        self._runner, self._bridge = runner, bridge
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

    def run(self):
        self._runner.run(run_until_idle(self._bridge))

    def make_feed_due(self):
        for reset in self._bridge.components["ingest"].feed_resets:
            reset()

    def end_backoff(self):
        self._runner.run(self._bridge.recover())

    def call(self, operation, *path, **fields):
        if operation.method != "GET":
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


def _drop_housekeeping(bridge):
    """These services' nightly steps purge, and report late files. They write to neither side, and only cost time."""
    for name in ("ingest", "confirmations", "console"):
        component = bridge.components[name]
        jobs = tuple(job for job in component.jobs if job.phase is Phase.MAIN)
        bridge.components[name] = replace(component, jobs=jobs)


@contextmanager
def open_services(folder, clock, settings):
    live = BridgeConfig.model_validate({"trusts": [settings]})
    planning = BridgeConfig.model_validate({"trusts": [settings | {"mode": "plan"}]})
    stack = AsyncExitStack()
    with asyncio.Runner() as runner, patch("esrbridge.task_runner.LMS_ATTEMPTS", 0):  # an outage lasts all night
        try:
            bridge = runner.run(stack.enter_async_context(open_bridge(live, folder, clock)))
            _drop_housekeeping(bridge)
            yield Services(runner, bridge, planning)
        finally:
            runner.run(stack.aclose())
