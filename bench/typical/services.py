"""Operates the trust's services as their administrator would, and knows when they have finished."""

import asyncio
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, Final

import yaml

from bench.national.servers.deployment import OPERATOR_TOKEN, TOKEN, Deployment, deploy_bridge, start_servers
from bench.national.servers.monitoring import wait_until
from bench.national.stages import clocked
from bench.reconcile import VPD, CallCounter
from esrbridge.setup.answers import Answers
from esrbridge.setup.new_folder import write_folder
from sandbox.simulate import default_mappings
from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from shared.common.clock import FixedClock
from shared.contracts.lms import approvals, plan
from shared.messaging.topology import QUEUES
from shared.network.service_client import ServiceClient
from tests.support.serving import serve_app

TIMEOUT_SECONDS: Final = 3600
POLL_SECONDS: Final = 2
QUIET_SECONDS: Final = 10
BASELINE_DEFAULTS: Final = "0.5"
"""What the earlier release's ``init`` writes. It does not account for unmapped training, so it has less to do."""
REASON: Final = {"who": "bench", "why": "a benchmark"}

_IS_BUSY: Final = """
SELECT EXISTS (SELECT FROM ingest.files WHERE status <> 'complete') OR EXISTS (SELECT FROM competency.again)
    OR EXISTS (SELECT FROM outbound.reconciliations WHERE finished_at IS NULL)
    OR EXISTS (SELECT FROM ingest.lms_assignment_reads WHERE is_requested)
    OR EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory')
"""
_HAS_FILE: Final = "SELECT EXISTS (SELECT FROM ingest.files WHERE name = $1)"


class Services:
    """One release's running services. Their clock stands still unless it is moved."""

    def __init__(self, bridge: Deployment, clock: FixedClock, counter: CallCounter) -> None:
        self.bridge = bridge
        self.clock = clock
        self.counter = counter
        self.from_esr = bridge.folder / VPD / "from-esr"

    def set_clock(self, now: datetime) -> None:
        self.clock.set(now)
        clocked.set_clock(self.bridge.folder, now)

    def load(self, file: Path) -> None:
        wait_until(file.name, TIMEOUT_SECONDS, lambda: self.bridge.db.fetch_value(_HAS_FILE, file.name), POLL_SECONDS)
        self.settle()

    def read_lms(self) -> None:
        """Move on an hour, and wait for the poll that is then due."""
        calls = self.counter.calls
        self.set_clock(self.clock.now() + timedelta(hours=1))
        wait_until("the poll", TIMEOUT_SECONDS, lambda: self.counter.calls > calls)
        self.settle()

    def settle(self) -> None:
        """Wait until no file, message or call to the LMS has been under way for a while."""
        busy_at, calls = time.monotonic(), self.counter.calls

        def is_quiet() -> bool:
            nonlocal busy_at, calls
            if calls != self.counter.calls or self._is_busy():
                busy_at, calls = time.monotonic(), self.counter.calls
            return time.monotonic() - busy_at >= QUIET_SECONDS

        wait_until("the services to finish", TIMEOUT_SECONDS, is_quiet, POLL_SECONDS)

    def make_plan(self) -> None:
        if (state := self._await_plan(self._call(plan.REQUEST_PLAN.at(VPD), **REASON).number)) != "ready":
            raise SystemExit(f"the plan is {state}")

    def apply(self, stage: str) -> None:
        """Approve a stage. If it has changed since the last plan, approve the new one."""
        for _ in range(2):
            state = self._await_plan(self._call(plan.APPROVE_STAGE.at(VPD), stage=stage, **REASON).plan)
            if state == "approved":
                self.settle()
                return
            print(f"the plan for {stage} was {state}", flush=True)
        raise SystemExit(f"{stage} was not approved")

    def go_live(self) -> None:
        self._call(plan.GO_LIVE.at(VPD), **REASON)
        self.settle()

    def count_held(self) -> dict[str, int]:
        return {hold.id: hold.count for hold in self._call(approvals.LIST_APPROVALS.at(VPD)).holds}

    def _is_busy(self) -> bool:
        return self.bridge.db.fetch_value(_IS_BUSY) or any(self.bridge.queues.depth(queue.name) for queue in QUEUES)

    def _await_plan(self, number: int) -> str:
        query = "SELECT state FROM outbound.plans WHERE number = $1 AND finished_at IS NOT NULL"
        wait_until("the plan", TIMEOUT_SECONDS, lambda: self.bridge.query(query, number), POLL_SECONDS)
        return str(self.bridge.db.fetch_value(query, number))

    def _call(self, operation: Any, **parameters: object) -> Any:  # noqa: ANN401 - any operation and its response
        client = ServiceClient.over_http(
            f"http://127.0.0.1:{self.bridge.ports['console']}", OPERATOR_TOKEN, "bench", 300
        )
        return asyncio.run(client.call(operation, **parameters))


@contextmanager
def start_services(folder: Path, totara: SandboxTotara, clock: FixedClock, release: Path | None) -> Iterator[Services]:
    """Serve the site, and start servers and services with the settings that ``esrbridge init`` writes."""
    app, counter = create_app(totara), CallCounter()
    app.middleware("http")(counter)
    with start_servers(folder) as servers, serve_app(app) as url:
        answers = Answers(
            VPD, "Example Hospital", "totara", url, totara.settings.client_id, esr="folder", lms_secret=TOKEN
        )
        answers.archive_days = 400
        write_folder(folder / "init", answers, default_mappings())
        (settings,) = yaml.safe_load((folder / "init" / "bridge.yaml").read_text())["trusts"]
        settings["lms"]["graphql"]["client_secret_file"] = "lms-token"
        settings["lms"]["timeout_seconds"] = 300  # the simulator answers one call at a time
        if release:
            settings["defaults"] = BASELINE_DEFAULTS
        with deploy_bridge(servers, {VPD: settings["lms"]}, settings, release=release) as bridge:
            services = Services(bridge, clock, counter)
            services.set_clock(clock.now())
            bridge.start(module=clocked.__name__, settings={"ESRBRIDGE_NOW": ""})
            yield services
