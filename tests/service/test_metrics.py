"""Real services export the metrics that alerts and dashboards use, and a scrape queries no backend."""

import json
import re
from collections.abc import Mapping
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import pytest
import yaml
from prometheus_client.parser import text_string_to_metric_families
from sqlalchemy import text

from esrbridge.embedded import as_role
from shared.db.engine import make_engine
from shared.db.releases import SERVICES
from shared.platform.service import metrics_collector
from tests.integration.faulty_network import Network
from tests.service.conftest import Serve
from tests.service.harness import TRUSTS, Running
from tests.support.waiting import eventually

MONITORING = Path(__file__).parents[2] / "deploy" / "monitoring"

Samples = Mapping[str, list[tuple[dict[str, str], float]]]


def looked_at() -> set[str]:
    """Return every bridge metric that an alert rule or a dashboard panel uses."""
    rules = [yaml.safe_load(path.read_text("utf-8")) for path in MONITORING.glob("*.rules.yml")]
    boards = [json.loads(path.read_text("utf-8")) for path in MONITORING.glob("*.dashboard.json")]
    asked = [rule["expr"] for one in rules for group in one["groups"] for rule in group["rules"]]
    asked += [target["expr"] for board in boards for panel in board["panels"] for target in panel["targets"]]
    return {name for expression in asked for name in re.findall(r"\besrbridge_[a-z_]+", expression)}


async def scraped(service: Running) -> Samples:
    answer = await service.stranger.get("/metrics")
    assert answer.status_code == 200
    told: dict[str, list[tuple[dict[str, str], float]]] = {}
    for family in text_string_to_metric_families(answer.text):
        told.setdefault(f"{family.name}{'_total' if family.type == 'counter' else ''}", [])
        for one in family.samples:
            told.setdefault(one.name, []).append((one.labels, one.value))
    return told


async def wait_for_metric(service: Running, name: str, labels: dict[str, str], value: float) -> Samples:
    """Scrape until a metric has this value."""
    return await eventually(lambda: scraped(service), lambda samples: (labels, value) in samples.get(name, []))


@pytest.fixture(autouse=True)
def often(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(metrics_collector, "COLLECT_INTERVAL_SECONDS", 0.05)


async def test_services_export_every_metric_that_alerts_and_dashboards_look_at(serve: Serve) -> None:
    async with AsyncExitStack() as stack:
        told: dict[str, Any] = {}
        for service in SERVICES:
            running = await stack.enter_async_context(serve(service))
            samples = await wait_for_metric(
                running, "esrbridge_figures_unread", {"service": service, "kind": "night"}, 0
            )
            assert [value for _, value in samples["esrbridge_figures_unread"]] == [0, 0, 0, 0]
            assert [labels for labels, _ in samples["esrbridge_outbox_rows"]] == [{"service": service}]
            assert "python_info" in samples
            for name, series in samples.items():
                told.setdefault(name, []).extend(series)
    assert len(looked_at()) > 15
    assert looked_at() - set(told) == set()
    ours = {name for name in told if name.startswith("esrbridge_") and not name.endswith("_created")}
    page = (MONITORING.parents[1] / "docs" / "monitoring.md").read_text("utf-8")
    assert ours == set(re.findall(r"^\| `(esrbridge_\w+)`", page, re.MULTILINE))
    assert {labels["vpd"] for labels, _ in told["esrbridge_trust"]} == set(TRUSTS)


async def test_while_the_broker_is_away_the_figures_of_the_database_go_on(
    serve: Serve, module_database: str, passwords: Mapping[str, str], rabbitmq_url: str
) -> None:
    engine = make_engine(as_role(module_database, "ingest", passwords["ingest"]), name="test")
    late = {"vpd": "991", "what": "file-late", "code": ""}
    async with Network(rabbitmq_url) as network, serve("ingest", broker=network.url) as running:
        await wait_for_metric(running, "esrbridge_figures_unread", {"service": "ingest", "kind": "queues"}, 0)
        await network.cut()
        await wait_for_metric(running, "esrbridge_figures_unread", {"service": "ingest", "kind": "queues"}, 1)
        async with engine.begin() as connection:
            await connection.execute(text(LATE))
        await engine.dispose()
        told = await wait_for_metric(running, "esrbridge_attention", late, 1)
        [(_, seconds)] = [one for one in told["esrbridge_attention_seconds"] if one[0] == late]
        assert 3600 <= seconds < 3700
        network.mend()
        await wait_for_metric(running, "esrbridge_figures_unread", {"service": "ingest", "kind": "queues"}, 0)


LATE = "INSERT INTO ingest.alarms VALUES ('991', 'late', '2099-01-01', now() - interval '1 hour')"
