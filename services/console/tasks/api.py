"""HTTP API for listing tasks and approvals, and setting a task aside."""

from fastapi import APIRouter, Depends

from services.console.issues.collection import collect_issues
from services.console.tasks import store
from services.console.tasks.approvals import collect_holds
from services.console.tasks.collection import TaskReport, collect_tasks
from services.console.tasks.labels import label_tasks
from services.console.tasks.rules import count_tasks, select_tasks
from shared.audit.scope import note_outcome
from shared.contracts.attention import tasks as contract
from shared.contracts.lms import approvals
from shared.network.service_client import ServiceClient
from shared.platform.service.component import Context, IssueReader
from shared.platform.service.routing import Vpd, handle, reject_nul_characters, require_trust


def make_tasks_router(context: Context, client: ServiceClient, read_own_issues: IssueReader) -> APIRouter:
    """Return the routes. ``read_own_issues`` returns the console's own issues."""
    router = APIRouter(tags=["attention"], dependencies=[Depends(reject_nul_characters)])

    async def collect(vpd: str) -> TaskReport:
        trust = require_trust(context.config, vpd)
        async with context.work.reading() as connection:
            own_issues = await read_own_issues(connection, [trust], context.clock.now())
            issues = await collect_issues(client, own_issues, connection, [trust])
        return await collect_tasks(client, context.work, trust, issues)

    @handle(router, contract.LIST_TASKS)
    async def list_tasks(vpd: Vpd, query: contract.TaskFilter) -> contract.TaskList:
        """List what someone must decide or correct, by due date. With ``reveal`` it has names, and is audited."""
        report = await collect(vpd)
        selected = select_tasks(report.tasks, query.owner, kind=query.kind, set_aside=query.set_aside)
        if not any(task.people for task in selected):
            note_outcome("nothing found")
        return contract.TaskList(
            tasks=await label_tasks(client, context.work, vpd, selected, reveal=query.reveal),
            totals=count_tasks(report.tasks, context.clock.today()),
            unread=report.unread,
        )

    @handle(router, approvals.LIST_APPROVALS)
    async def list_approvals(vpd: Vpd) -> approvals.Holds:
        """List everything that waits for a yes or a no, and the rejections that can be reversed."""
        return await collect_holds(client, context.reader, vpd, await collect(vpd))

    @handle(router, contract.SET_TASK_ASIDE)
    async def set_task_aside(vpd: Vpd, decision: contract.SetAsideRequest) -> contract.SetAsideResult:
        """Take a task, or all of a kind, off the list and out of the digests, or bring it back."""
        report = await collect(vpd)
        async with context.work.engine.begin() as connection:
            return await store.set_task_aside(connection, vpd, report.tasks, decision, context.clock.now())

    return router
