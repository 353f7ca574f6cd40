"""Collects a trust's tasks from the running services."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass

from services.console.dead_letters.labels import load_labels
from services.console.issues.collection import AttentionReport
from services.console.peers import SERVICES
from services.console.tasks.rules import TaskSources
from services.console.tasks.store import load_tasks
from shared.config import TrustConfig
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.tasks import GET_STAFF_LABELS, LIST_TASK_CAUSES, OperatorTask, TaskCause
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import NotFoundError, ServiceClient, ServiceError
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
    known = set(list_kinds())  # during an upgrade, a service may know more
    causes = [cause for result in results for cause in result or () if cause.what in known]
    now = work.clock.now()
    async with work.engine.begin() as connection:
        causes += await find_causes(load_service("console").task_causes, connection, trust, now)
        sources = TaskSources(report.of(trust.vpd), causes, report.acknowledged_in(trust.vpd))
        tasks = await load_tasks(connection, trust.vpd, sources, now)
    return TaskReport(tasks, [*report.unread, *unread])


async def label_tasks(
    client: ServiceClient, work: UnitOfWorkFactory, vpd: str, tasks: Sequence[OperatorTask], *, reveal: bool
) -> list[OperatorTask]:
    """Add each person's ward and, with ``reveal``, their name and number. Without ``outbound``, IDs have to do."""
    person_ids = sorted({task.person_id for task in tasks} - {""})
    if not person_ids:
        return list(tasks)
    try:
        labels = await client.call(GET_STAFF_LABELS.at(vpd), person_ids=person_ids, reveal=reveal)
    except ServiceError:
        return list(tasks)
    unknown = set(person_ids) - labels.keys()
    if reveal and unknown:
        async with work.reading() as connection:
            labels |= await load_labels(connection, vpd, unknown)
    return [task.model_copy(update=dict(labels.get(task.person_id, ()))) for task in tasks]


async def _fetch_causes(client: ServiceClient, service: str, vpd: str) -> list[TaskCause] | None:
    try:
        return await client.call(LIST_TASK_CAUSES.at(vpd).on(service))
    except NotFoundError:  # an earlier release does not divide its issues
        return []
    except ServiceError:
        return None
