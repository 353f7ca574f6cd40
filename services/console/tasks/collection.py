"""Collects a trust's tasks from the running services."""

import asyncio
from dataclasses import dataclass

from services.console.issues.collection import AttentionReport
from services.console.peers import SERVICES
from services.console.tasks.rules import TaskSources
from services.console.tasks.store import load_tasks
from shared.config import TrustConfig
from shared.contracts.attention.tasks import LIST_TASK_CAUSES, OperatorTask, TaskCause
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.features.declaration import load_service
from shared.platform.task_causes import find_causes


@dataclass(frozen=True, slots=True)
class TaskReport:
    """A trust's tasks, including those set aside. Those of the services in ``unread`` may be missing."""

    tasks: list[OperatorTask]
    unread: list[str]


async def collect_tasks(
    client: ServiceClient, work: UnitOfWorkFactory, trust: TrustConfig, report: AttentionReport
) -> TaskReport:
    """Return the tasks behind a trust's issues in ``report``."""
    services = [service for service in SERVICES if service not in report.unread]
    results = await asyncio.gather(*(_fetch_causes(client, service, trust.vpd) for service in services))
    unread = [service for service, result in zip(services, results, strict=True) if result is None]
    causes = [cause for result in results for cause in result or ()]
    now = work.clock.now()
    async with work.engine.begin() as connection:
        causes += await find_causes(load_service("console").task_causes, connection, trust, now)
        acknowledged = report.acknowledged_in(trust.vpd)
        sources = TaskSources(report.of(trust.vpd), causes, acknowledged, trust.calendar.extra_holidays)
        tasks = await load_tasks(connection, trust.vpd, sources, now)
    return TaskReport(tasks, [*report.unread, *unread])


async def _fetch_causes(client: ServiceClient, service: str, vpd: str) -> list[TaskCause] | None:
    try:
        return await client.call(LIST_TASK_CAUSES.at(vpd).on(service))
    except ServiceError:
        return None
