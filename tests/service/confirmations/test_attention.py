"""Which of ESR's confirmations need attention."""

from collections.abc import Mapping

from services.confirmations.ledger import attention
from shared.contracts.attention.issues import IssueKind
from tests.service.confirmations.rig import (
    VPD,
    ConfirmationsRig,
    completion_sent,
    confirmation_line,
    file_completed,
    file_header,
    running_rigs,
)
from tests.support.trust_settings import build_trust_config


async def list_issues(rig: ConfirmationsRig) -> set[tuple[str, IssueKind, int]]:
    async with rig.work.engine.connect() as connection:
        issues = await attention.find_issues(
            connection, [build_trust_config(vpd=VPD), build_trust_config(vpd="992")], rig.clock.now()
        )
    return {(issue.vpd, issue.what, issue.number) for issue in issues if issue.number}


async def test_overdue_and_unmatched_confirmations_need_attention(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rigs(module_database, passwords) as (rig,):
        await rig.deliver(completion_sent("R1"))
        assert await list_issues(rig) == set()
        rig.clock.set(rig.clock.now().replace(day=9))
        await rig.run_monitor()
        await rig.deliver(file_header(), confirmation_line("R7", position=2), file_completed())
        await rig.run_monitor()
        assert await list_issues(rig) == {(VPD, IssueKind.ANSWERS_OVERDUE, 1), (VPD, IssueKind.ANSWERS_ODD, 1)}
