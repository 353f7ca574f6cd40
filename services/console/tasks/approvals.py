"""Collects the holds that a trust's tasks name, and those that can still be reversed."""

import asyncio

from services.console.domain import DeadLetterError
from services.console.runs.views import get_hold
from services.console.tasks.collection import TaskReport
from shared.contracts.lms import approvals
from shared.contracts.lms.approvals import Hold, HoldDetails, Holds
from shared.db.engine import TrustReader
from shared.network.service_client import RefusedError, ServiceClient, ServiceError


async def collect_holds(client: ServiceClient, reader: TrustReader, vpd: str, report: TaskReport) -> Holds:
    """Return the holds, the most urgent first. Setting a task aside decides nothing, so its hold is listed too."""
    unread = set(report.unread)
    holds: dict[str, Hold] = {}
    try:
        # These include what is no task of its own: rejected changes, and the stages of a go-live.
        holds = {hold.id: hold for hold in (await client.call(approvals.LIST_HOLDS.at(vpd))).holds}
    except ServiceError:
        unread.add(approvals.LIST_HOLDS.service)

    async def add_hold(hold_id: str) -> None:
        try:
            shown = await _show_hold(client, reader, vpd, hold_id)
        except (RefusedError, DeadLetterError):
            return  # it has been decided since the tasks were read
        except ServiceError:
            unread.add(approvals.find_routes(hold_id).show.service)
            return
        if shown.count:
            holds[hold_id] = Hold(**{name: getattr(shown, name) for name in Hold.model_fields})

    since = {task.hold: task.since for task in reversed(report.tasks)}
    # A restriction that was rejected is no task either.
    order = dict.fromkeys([*(task.hold for task in report.tasks if task.hold), *holds, approvals.RESTRICTION])
    await asyncio.gather(*(add_hold(hold_id) for hold_id in order if hold_id not in holds))
    listed = [holds[hold_id] for hold_id in order if hold_id in holds]
    for hold in listed:
        hold.since = hold.since or since.get(hold.id)
    return Holds(holds=listed, unread=sorted(unread))


async def _show_hold(client: ServiceClient, reader: TrustReader, vpd: str, hold_id: str) -> HoldDetails:
    """Return a hold from the service that keeps it. The console has no client for itself."""
    operation = approvals.find_routes(hold_id, vpd).show
    if operation.service != "console":
        return await client.call(operation, limit=1)
    async with reader.trust(vpd) as connection:
        return await get_hold(connection, vpd, int(operation.path_parameters["number"]))
