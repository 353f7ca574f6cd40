"""Which of ESR's confirmations need attention."""

from collections.abc import Mapping

from services.confirmations.ledger import attention
from shared.config import TrustConfig
from shared.contracts.issues import IssueKind
from tests.service.confirmations.rig import VPD, Rig, answer, complete, head, rigged, sent


async def told(rig: Rig) -> set[tuple[str, IssueKind, int]]:
    async with rig.work.engine.connect() as connection:
        found = await attention.find_issues(connection, [TrustConfig(vpd=VPD), TrustConfig(vpd="992")], rig.clock.now())
    return {(one.vpd, one.what, one.number) for one in found if one.number}


async def test_overdue_and_odd_answers_need_somebody(module_database: str, passwords: Mapping[str, str]) -> None:
    async with rigged(module_database, passwords) as (rig,):
        await rig.hear(sent("R1"))
        assert await told(rig) == set()
        rig.clock.set(rig.clock.now().replace(day=9))
        await rig.look()
        await rig.hear(head(), answer("R7", position=2), complete())
        await rig.look()
        assert await told(rig) == {(VPD, IssueKind.ANSWERS_OVERDUE, 1), (VPD, IssueKind.ANSWERS_ODD, 1)}
