"""HTTP API for the list of approvals."""

from fastapi import APIRouter, Depends

from services.console.approvals.collection import collect_holds
from services.console.issues.collection import collect_issues
from services.console.tasks.collection import collect_tasks
from shared.contracts.lms import approvals
from shared.network.service_client import ServiceClient
from shared.platform.service.component import Context, IssueReader
from shared.platform.service.routing import Vpd, handle, reject_nul_characters, require_trust


def make_approvals_router(context: Context, client: ServiceClient, read_own_issues: IssueReader) -> APIRouter:
    """Return the route. ``read_own_issues`` returns the console's own issues."""
    router = APIRouter(tags=["approvals"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, approvals.LIST_APPROVALS)
    async def list_approvals(vpd: Vpd) -> approvals.Holds:
        """List everything that waits for a yes or a no, and the rejections that can be reversed."""
        trust = require_trust(context.config, vpd)
        async with context.work.reading() as connection:
            own_issues = await read_own_issues(connection, [trust], context.clock.now())
            issues = await collect_issues(client, own_issues, connection, [trust])
        report = await collect_tasks(client, context.work, trust, issues)
        return await collect_holds(client, context.reader, vpd, report)

    return router
