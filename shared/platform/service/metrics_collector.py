"""Collects a service's metrics periodically, so that a ``/metrics`` scrape never waits for the database."""

import asyncio
import time
from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Final

import structlog

from shared.common.metrics.snapshot import ATTENTION, ATTENTION_SECONDS, CATEGORIES, COMPLETE_UP_TO, GaugeReading
from shared.common.transient_errors import get_error_code, is_transient
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue
from shared.messaging.broker import Broker
from shared.platform.progress.store import WorkReader
from shared.platform.service.attention import collect_service_issues
from shared.platform.service.component import BackgroundTask, Component

TASK_NAME: Final = "figures"

COLLECT_INTERVAL_SECONDS: Final = 60.0
"""Seconds between collections."""

COLLECT_TIMEOUT_SECONDS: Final = 20.0
"""The time limit for each kind of metric, to avoid adding load to a busy database."""

log = structlog.get_logger(__name__)


class MetricsCollector:
    """Collects one service's metrics: issues, outbox and consumed queues."""

    def __init__(self, component: Component, broker: Broker, trusts: Sequence[TrustConfig]) -> None:
        self._component = component
        self._metrics = component.work.metrics
        self._broker = broker
        self._trusts = trusts
        self._next_due = 0.0
        # Alerts use this series to detect that the service is up, so create it before the first collection.
        self._metrics.outbox_rows.labels(component.name)
        self._kinds = {
            "outbox": self._read_outbox,
            "queues": self._read_queues,
            "attention": self._read_attention,
            "progress": self._read_progress,
            "night": self._read_night,
        }

    async def run(self) -> int:
        """Collect every kind of metric when due. A kind that fails keeps its last values and does not block others."""
        if time.monotonic() < self._next_due:
            return 0
        for kind, read in self._kinds.items():
            try:
                async with asyncio.timeout(COLLECT_TIMEOUT_SECONDS):
                    await read()
            except Exception as error:  # noqa: BLE001 - a metrics failure must not affect readiness
                log_failure = log.warning if is_transient(error) else log.exception
                log_failure("metrics collection failed", kind=kind, code=get_error_code(error))
                self._metrics.figures_unread.labels(self._component.name, kind).set(1)
            else:
                self._metrics.figures_unread.labels(self._component.name, kind).set(0)
        self._next_due = time.monotonic() + COLLECT_INTERVAL_SECONDS
        return 0

    async def _read_outbox(self) -> None:
        count, seconds = await self._component.work.outbox.measure_backlog()
        self._metrics.outbox_rows.labels(self._component.name).set(count)
        self._metrics.outbox_seconds.labels(self._component.name).set(seconds)

    async def _read_queues(self) -> None:
        for consumer in self._component.consumers:
            self._metrics.queue_messages.labels(self._component.name, consumer.queue).set(
                await self._broker.depth(consumer.queue)
            )

    async def _read_attention(self) -> None:
        now = self._component.work.clock.now()
        issues = await collect_service_issues(self._component, self._trusts, now)
        self._metrics.snapshots.replace_values(build_issue_gauges(issues, now))
        self._metrics.snapshots.replace_values(build_category_gauge(issues, self._trusts, now))

    async def _read_progress(self) -> None:
        component = self._component
        reader = WorkReader([component.name], component.backlogs)
        async with component.work.reading() as connection:
            state = await reader.load(connection, self._trusts, component.work.clock.now())
        values: dict[tuple[str, ...], float] = {}
        for mark in state.marks:
            up_to = state.find_complete_up_to(mark.vpd, mark.direction)
            values[mark.service, mark.vpd, mark.direction] = up_to.timestamp() if up_to else 0
        self._metrics.snapshots.replace_values({COMPLETE_UP_TO: values})

    async def _read_night(self) -> None:
        component = self._component
        for read_metrics in component.metrics:
            async with component.work.reading() as connection:
                gauges = await read_metrics(connection, self._trusts, component.work.clock.now())
            self._metrics.snapshots.replace_values(gauges)


def create_metrics_task(component: Component, broker: Broker, trusts: Sequence[TrustConfig]) -> BackgroundTask:
    """Return the background task that collects a service's metrics."""
    return BackgroundTask(TASK_NAME, MetricsCollector(component, broker, trusts).run)


def build_issue_gauges(issues: Iterable[Issue], now: datetime) -> GaugeReading:
    """Return the gauge values for these issues."""
    by_cause: dict[tuple[str, ...], Issue] = {
        (issue.vpd, issue.what.value, issue.code): issue for issue in issues if issue.number
    }
    ages = {key: (now - issue.since).total_seconds() for key, issue in by_cause.items() if issue.since}
    return {ATTENTION: {key: issue.number for key, issue in by_cause.items()}, ATTENTION_SECONDS: ages}


def build_category_gauge(issues: Iterable[Issue], trusts: Sequence[TrustConfig], now: datetime) -> GaugeReading:
    """Return the gauge by which alert rules tell incidents from the rest."""
    vpds = {trust.vpd for trust in trusts}
    lasting = [issue for issue in issues if issue.vpd in vpds and not issue.is_transient(now)]
    return {CATEGORIES: {(*issue.cause, issue.category): issue.number for issue in lasting}}
