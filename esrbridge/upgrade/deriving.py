"""Lets this release's rules work through a copy of the database, as far as what the LMS and ESR should hold.

Only work that stays inside the database runs. No file is read or written, no LMS is called and nobody is notified.
"""

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import Final

from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.embedded import Bridge
from services.competency import main as competency
from services.outbound import main as outbound
from services.outbound.handlers import BARRIER_JOB
from services.people import main as people
from shared.common.clock import Clock
from shared.config import BridgeConfig
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.platform.service.component import Component, Context, Phase

_DISCARDED_AT_ONCE: Final = 1_000


async def derive_everything(database: AsyncEngine, config: BridgeConfig, folder: Path, clock: Clock) -> None:
    """Run until nothing is left to derive. ``folder`` is an empty one."""
    broker = MemoryBroker()
    await broker.start()

    def create_context(service: str) -> Context:
        return Context(
            config=config,
            work=UnitOfWorkFactory(service, database, broker, clock),
            broker=broker,
            clock=clock,
            reader=TrustReader(database, service),
            files=folder,
            archive=folder,
            embedded=True,
        )

    components = {
        "people": _keep_deriving(people.build(create_context("people"))),
        "competency": _keep_deriving(competency.build(create_context("competency"))),
        "outbound": _keep_storing(outbound.build(create_context("outbound"))),
    }
    consumed = {consumer.queue for component in components.values() for consumer in component.consumers}
    queues = {name for queue in broker.topology.queues for name in (queue.name, queue.dead)}
    discarders = [asyncio.create_task(_discard(broker, queue)) for queue in queues - consumed]
    try:
        bridge = Bridge(config, folder, broker, components, {}, {}, database)
        await bridge.recover()
        await bridge.until_idle(at_once=False)
    finally:
        for task in discarders:
            task.cancel()
        await asyncio.gather(*discarders, return_exceptions=True)


def _keep_deriving(component: Component) -> Component:
    jobs = tuple(job for job in component.jobs if job.phase in (Phase.MAIN, Phase.ANNOUNCE))
    return replace(component, jobs=jobs, on_demand=(), when_idle=())


def _keep_storing(component: Component) -> Component:
    """Leave ``outbound`` only what turns events into its desired state."""
    jobs = tuple(job for job in component.jobs if job.name == BARRIER_JOB)
    return replace(component, jobs=jobs, on_demand=(), when_idle=(), nights=None)


async def _discard(broker: MemoryBroker, queue: str) -> None:
    """Stand in for a service that does not run, because the broker is idle only when every queue is empty."""
    async with broker.subscribe(queue, prefetch=_DISCARDED_AT_ONCE) as subscription:
        while True:
            await subscription.next(_DISCARDED_AT_ONCE, 0)
            await subscription.ack()
