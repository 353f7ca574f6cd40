"""The issues that outbound reports."""

from services.outbound.store.reports import report_store
from services.outbound.store.reports.backlogs import BACKLOGS
from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind
from shared.platform.progress.store import WorkReader
from tests.service.outbound.bench import VPD, OutboundBench


async def current_issues(outbound: OutboundBench) -> set[tuple[IssueKind, int, str]]:
    async with outbound.work.engine.connect() as connection:
        issues = await report_store.find_issues(connection, [TrustConfig(vpd=VPD)], outbound.clock.now())
        work = WorkReader(["outbound"], BACKLOGS)
        issues = await work.add_issues(connection, [outbound.trust], outbound.clock.now(), issues)
    assert {issue.vpd for issue in issues} <= {VPD}
    return {(issue.what, issue.number, issue.code) for issue in issues if issue.number}
