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
from tests.integration.faulty_network import FaultyNetwork
from tests.service.conftest import Serve
from tests.service.harness import TRUSTS, RunningService
from tests.support.waiting import eventually

MONITORING = Path(__file__).parents[2] / "deploy" / "monitoring"

Samples = Mapping[str, list[tuple[dict[str, str], float]]]


def referenced_metrics() -> set[str]:
    """Return every bridge metric that an alert rule or a dashboard panel uses."""
    rules = [yaml.safe_load(path.read_text("utf-8")) for path in MONITORING.glob("*.rules.yml")]
    boards = [json.loads(path.read_text("utf-8")) for path in MONITORING.glob("*.dashboard.json")]
    queries = [rule["expr"] for rule_file in rules for group in rule_file["groups"] for rule in group["rules"]]
    queries += [target["expr"] for board in boards for panel in board["panels"] for target in panel["targets"]]
    return {name for expression in queries for name in re.findall(r"\besrbridge_[a-z_]+", expression)}


async def scrape(service: RunningService) -> Samples:
    response = await service.anonymous.get("/metrics")
    assert response.status_code == 200
    samples: dict[str, list[tuple[dict[str, str], float]]] = {}
    for family in text_string_to_metric_families(response.text):
        samples.setdefault(f"{family.name}{'_total' if family.type == 'counter' else ''}", [])
        for sample in family.samples:
            samples.setdefault(sample.name, []).append((sample.labels, sample.value))
    return samples


async def wait_for_metric(service: RunningService, name: str, labels: dict[str, str], value: float) -> Samples:
    """Scrape until a metric has this value."""
    return await eventually(lambda: scrape(service), lambda samples: (labels, value) in samples.get(name, []))


@pytest.fixture(autouse=True)
def often(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(metrics_collector, "COLLECT_INTERVAL_SECONDS", 0.5)


async def test_services_export_every_metric_used_by_alerts_and_dashboards(serve: Serve) -> None:
    async with AsyncExitStack() as stack:
        exported: dict[str, Any] = {}
        for service in SERVICES:
            running = await stack.enter_async_context(serve(service))
            samples = await wait_for_metric(
                running, "esrbridge_figures_unread", {"service": service, "kind": "night"}, 0
            )
            assert [value for _, value in samples["esrbridge_figures_unread"]] == [0] * 5
            assert [labels for labels, _ in samples["esrbridge_outbox_rows"]] == [{"service": service}]
            assert "python_info" in samples
            for name, series in samples.items():
                exported.setdefault(name, []).extend(series)
    assert len(referenced_metrics()) > 15
    assert referenced_metrics() - set(exported) == set()
    bridge_metrics = {name for name in exported if name.startswith("esrbridge_") and not name.endswith("_created")}
    page = (MONITORING.parents[1] / "docs/reference/metrics.md").read_text("utf-8")
    assert bridge_metrics == set(re.findall(r"^\| `(esrbridge_\w+)`", page, re.MULTILINE))
    assert {labels["vpd"] for labels, _ in exported["esrbridge_trust"]} == set(TRUSTS)


async def test_database_metrics_are_updated_during_a_broker_outage(
    serve: Serve, module_database: str, passwords: Mapping[str, str], rabbitmq_url: str
) -> None:
    engine = make_engine(as_role(module_database, "ingest", passwords["ingest"]), name="test")
    late = {"vpd": "991", "what": "file-late", "code": ""}
    async with FaultyNetwork(rabbitmq_url) as network, serve("ingest", broker=network.url) as running:
        await wait_for_metric(running, "esrbridge_figures_unread", {"service": "ingest", "kind": "queues"}, 0)
        await network.cut()
        await wait_for_metric(running, "esrbridge_figures_unread", {"service": "ingest", "kind": "queues"}, 1)
        async with engine.begin() as connection:
            await connection.execute(text(LATE))
        await engine.dispose()

        async def read_age():
            ages = (await scrape(running)).get("esrbridge_attention_seconds", [])
            return sum(seconds for labels, seconds in ages if labels == late)

        # At the day's deadline, the service raises a younger alarm of its own.
        seconds = await eventually(read_age, lambda age: age > 1800)
        assert 3590 <= seconds < 3700  # the collector may read its clock just before the row is inserted
        network.restore()
        await wait_for_metric(running, "esrbridge_figures_unread", {"service": "ingest", "kind": "queues"}, 0)


LATE = "INSERT INTO ingest.alarms VALUES ('991', 'late', '2099-01-01', now() - interval '1 hour')"
