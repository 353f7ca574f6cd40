"""The issues that outbound reports."""

from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import load_service
from shared.platform.progress.store import WorkReader
from tests.service.outbound.bench import VPD, OutboundBench
from tests.support.features import find_issues
from tests.support.trust_settings import build_trust_config


async def current_issues(outbound: OutboundBench) -> set[tuple[IssueKind, int, str]]:
    async with outbound.work.engine.connect() as connection:
        issues = await find_issues("outbound", connection, [build_trust_config(vpd=VPD)], outbound.clock.now())
        work = WorkReader(["outbound"], load_service("outbound").backlogs)
        issues = await work.add_issues(connection, [outbound.trust], outbound.clock.now(), issues)
    assert {issue.vpd for issue in issues} <= {VPD}
    return {(issue.what, issue.number, issue.code) for issue in issues if issue.number}
