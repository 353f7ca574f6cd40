"""Adds to tasks what people need to recognise them: wards, names, the training's name and a wrong value."""

import asyncio
from collections.abc import Collection, Mapping, Sequence

from services.console.dead_letters.labels import load_labels, load_wrong_values
from services.console.tasks.naming import list_training_names, name_training
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.tasks import GET_STAFF_LABELS, OperatorTask, StaffLabel
from shared.contracts.training.mappings import GET_MAPPINGS, LIST_CERTIFICATIONS, LIST_DEFINITIONS
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.task_causes import MAX_ITEMS


async def label_tasks(
    client: ServiceClient,
    work: UnitOfWorkFactory,
    vpd: str,
    tasks: Sequence[OperatorTask],
    *,
    reveal: bool,
    max_items: int = MAX_ITEMS,
) -> list[OperatorTask]:
    """Add wards and the names of training and, with ``reveal``, people's names and numbers, and wrong values.

    Where a service does not respond, IDs have to do.
    """
    if not tasks:
        return []
    tasks = [task.model_copy(update={"items": task.items[:max_items]}) for task in tasks]
    person_ids = {task.person_id for task in tasks} | {item.person_id for task in tasks for item in task.items}
    person_ids.discard("")
    labels, names = await asyncio.gather(
        fetch_staff_labels(client, vpd, person_ids, reveal=reveal), fetch_training_names(client, vpd)
    )
    values: dict[str, str] = {}
    pages = [task.page for task in tasks if task.what == IssueKind.DEAD_LETTERS]
    if reveal and pages:
        async with work.reading() as connection:
            labels |= await load_labels(connection, vpd, person_ids - labels.keys())
            values = await load_wrong_values(connection, vpd, pages)
    return [_add_labels(name_training(task, names), labels, values.get(task.page, "")) for task in tasks]


async def fetch_staff_labels(
    client: ServiceClient, vpd: str, person_ids: Collection[str], *, reveal: bool
) -> dict[str, StaffLabel]:
    """Return the labels of the people whom ``outbound`` knows, or none if it does not respond."""
    if not person_ids:
        return {}
    try:
        return await client.call(GET_STAFF_LABELS.at(vpd), person_ids=sorted(person_ids), reveal=reveal)
    except ServiceError:
        return {}


async def fetch_training_names(client: ServiceClient, vpd: str) -> dict[str, str]:
    """Return the certifications' names by ID number, or none if ``competency`` does not respond."""
    try:
        certifications = await client.call(LIST_CERTIFICATIONS.at(vpd))
        mappings = await client.call(GET_MAPPINGS.at(vpd))
        definitions = await client.call(LIST_DEFINITIONS.at(vpd))
    except ServiceError:
        return {}
    return list_training_names(certifications, mappings, definitions)


def _add_labels(task: OperatorTask, labels: Mapping[str, StaffLabel], value: str) -> OperatorTask:
    items = [item.model_copy(update=dict(labels.get(item.person_id, ()), value=value)) for item in task.items]
    return task.model_copy(update=dict(labels.get(task.person_id, ()), items=items))
