"""Collects a service's metrics periodically, so that a ``/metrics`` scrape never waits for the database."""

import asyncio
import time
from collections.abc import Sequence
from typing import Final

import structlog

from shared.attention.figures import figures_of
from shared.config import TrustConfig
from shared.messaging.broker import Broker
from shared.service.attention import matters_of
from shared.service.component import Component, Job
from shared.transient import code_of, is_transient

JOB: Final = "figures"

EVERY: Final = 60.0
"""Seconds between collections."""

PATIENCE: Final = 20.0
"""The time limit for each kind of metric, to avoid adding load to a busy database."""

log = structlog.get_logger(__name__)


class Measuring:
    """Collects one service's metrics: issues, outbox and consumed queues."""

    def __init__(self, component: Component, broker: Broker, trusts: Sequence[TrustConfig]) -> None:
        self._component = component
        self._metrics = component.work.metrics
        self._broker = broker
        self._trusts = trusts
        self._next = 0.0
        # Alerts take this series as the sign that the service is up, so it exists before the first reading.
        self._metrics.outbox_rows.labels(component.name)
        self._kinds = {
            "outbox": self._read_outbox,
            "queues": self._read_queues,
            "attention": self._read_attention,
            "night": self._read_night,
        }

    async def run(self) -> int:
        """Collect every kind of metric when due. A kind that fails keeps its last values and does not block others."""
        if time.monotonic() < self._next:
            return 0
        for kind, read in self._kinds.items():
            try:
                async with asyncio.timeout(PATIENCE):
                    await read()
            except Exception as error:  # noqa: BLE001 - a figure is no reason to call the service unready
                tell = log.warning if is_transient(error) else log.exception
                tell("figures not read", kind=kind, code=code_of(error))
                self._metrics.figures_unread.labels(self._component.name, kind).set(1)
            else:
                self._metrics.figures_unread.labels(self._component.name, kind).set(0)
        self._next = time.monotonic() + EVERY
        return 0

    async def _read_outbox(self) -> None:
        outbox, name = self._component.work.outbox, self._component.name
        self._metrics.outbox_rows.labels(name).set(await outbox.waiting())
        self._metrics.outbox_seconds.labels(name).set(await outbox.age())

    async def _read_queues(self) -> None:
        for consumer in self._component.consumers:
            self._metrics.queue_messages.labels(self._component.name, consumer.queue).set(
                await self._broker.depth(consumer.queue)
            )

    async def _read_attention(self) -> None:
        now = self._component.work.clock.now()
        self._metrics.snapshots.replace_values(figures_of(await matters_of(self._component, self._trusts, now), now))

    async def _read_night(self) -> None:
        component = self._component
        async with component.work.reading() as connection:
            self._metrics.snapshots.replace_values(
                await component.figures(connection, self._trusts, component.work.clock.now())
            )


def measuring(component: Component, broker: Broker, trusts: Sequence[TrustConfig]) -> Job:
    """Return the background task that collects a service's metrics."""
    return Job(JOB, Measuring(component, broker, trusts).run)
