"""HTTP API for listing and acknowledging the issues reported by all services."""

from fastapi import APIRouter, Depends, HTTPException

from services.console.api_caller import caller_may
from services.console.issues import acknowledgements
from services.console.issues.collection import AttentionReport, collect_issues, fetch_outcomes, list_lasting
from services.console.tasks.collection import TaskReport, collect_tasks
from services.console.tasks.rules import count_tasks, select_listed
from shared.contracts.administration import console as contract
from shared.contracts.attention.issues import Issue
from shared.contracts.rights import Right
from shared.network.service_client import ServiceClient
from shared.platform.service.component import Context, IssueReader
from shared.platform.service.routing import Vpd, handle, reject_nul_characters


def make_attention_router(
    context: Context, client: ServiceClient, read_own_issues: IssueReader, *, in_folder: bool = False
) -> APIRouter:
    """Create the needs-attention router. ``read_own_issues`` returns the console's own issues."""
    router = APIRouter(tags=["attention"], dependencies=[Depends(reject_nul_characters)])

    async def collect(vpd: str) -> AttentionReport:
        """Collect a trust's issues, allowing for removed trusts, which are not served but still have an issue."""
        trust, now = context.config.trust(vpd), context.work.clock.now()
        trusts = [trust] if trust else []
        # The check reads the shared schema, which a connection restricted to one trust cannot.
        async with context.work.reading() as connection:
            own_issues = await read_own_issues(connection, trusts, now)
        async with context.reader.trust(vpd) as connection:
            report = await collect_issues(client, own_issues, connection, trusts, in_folder=in_folder)
        if trust is None and not (report.of(vpd) or report.acknowledged_in(vpd)):
            raise HTTPException(404, "trust not found on this bridge")
        return report

    async def describe(report: AttentionReport, vpd: str) -> contract.TrustAttention:
        trust, now = context.config.trust(vpd), context.work.clock.now()
        outcomes = await fetch_outcomes(client, vpd) if trust and "outbound" not in report.unread else []
        issues = list_lasting(report.of(vpd), now)
        found = TaskReport([], list(report.unread))
        if trust:
            found = await collect_tasks(client, context.work, trust, report)
            issues = select_listed(issues, found.tasks)
        return contract.TrustAttention(
            outcomes=outcomes,
            name=trust.name if trust else "",
            needs_somebody=[_explain(issue) for issue in issues],
            tasks=count_tasks(found.tasks, context.clock.today()),
            acknowledged=[_describe_acknowledged(item) for item in report.acknowledged_in(vpd)],
            unread=found.unread,
            is_served=trust is not None,
        )

    @handle(router, contract.GET_ALL_ATTENTION)
    async def list_for_all_trusts() -> dict[str, contract.TrustAttention]:
        """List issues by VPD, for the token's trusts, served or not. An empty key has the installation's, for ``*``."""
        async with context.work.reading() as connection:
            own_issues = await read_own_issues(connection, context.config.trusts, context.work.clock.now())
            report = await collect_issues(client, own_issues, connection, context.config.trusts, in_folder=in_folder)
        vpds = {trust.vpd for trust in context.config.trusts} | {issue.vpd for issue in report.issues}
        return {vpd: await describe(report, vpd) for vpd in sorted(vpds) if caller_may(vpd, Right.SEE)}

    @handle(router, contract.GET_ATTENTION)
    async def list_for_trust(vpd: Vpd) -> contract.TrustAttention:
        """List the issues that need attention, most severe first. ``unread`` lists services that did not respond."""
        return await describe(await collect(vpd), vpd)

    @handle(router, contract.ACKNOWLEDGE_ISSUE)
    async def acknowledge(vpd: Vpd, decision: contract.AcknowledgeRequest) -> contract.Acknowledged:
        """Acknowledge an incident. It will need attention again if it gets worse."""
        issues, now = (await collect(vpd)).of(vpd), context.work.clock.now()
        async with context.work.engine.begin() as connection:
            created = await acknowledgements.acknowledge(
                connection,
                issues,
                decision.what,
                decision.code,
                decision.who,
                decision.why,
                now,
                decision.number,
                has_tasks=context.config.trust(vpd) is not None,
            )
        return contract.Acknowledged(acknowledged=[_describe_acknowledged(item) for item in created])

    @handle(router, contract.UNACKNOWLEDGE_ISSUE)
    async def unacknowledge(vpd: Vpd, decision: contract.IssueDecision) -> contract.Unacknowledged:
        """Undo an acknowledgement."""
        async with context.work.engine.begin() as connection:
            ended = await acknowledgements.withdraw(
                connection, vpd, decision.what, decision.code, decision.who, decision.why
            )
        return contract.Unacknowledged(unacknowledged=[_describe_acknowledged(item) for item in ended])

    return router


def _explain(issue: Issue | acknowledgements.Acknowledgement) -> contract.ExplainedIssue:
    what = issue.what
    return contract.ExplainedIssue(
        what=what.value,
        meaning=what.meaning,
        advice=what.get_advice(issue.code),
        number=issue.number,
        code=issue.code,
        category=what.get_category(issue.code),
        owner=what.get_owner(issue.code),
    )


def _describe_acknowledged(item: acknowledgements.Acknowledgement) -> contract.AcknowledgedIssue:
    return contract.AcknowledgedIssue(**dict(_explain(item)), who=item.who, why=item.why, at=item.at)
