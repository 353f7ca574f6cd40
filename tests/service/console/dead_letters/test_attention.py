"""Which dead letters and bulk plans need attention."""

from collections.abc import Mapping
from datetime import timedelta

from services.console import attention
from services.console.dead_letters.search import Search, Selection
from shared.config import TrustConfig
from shared.contracts.issues import IssueKind
from tests.service.console.dead_letters.rig import NOON, OPEN, VPD, Rig, rigged


async def told(rig: Rig) -> set[tuple[IssueKind, int, str]]:
    async with rig.engine.connect() as connection:
        found = await attention.list_issues(connection, [TrustConfig(vpd=VPD), TrustConfig(vpd="992")], rig.clock.now())
    assert {one.vpd for one in found} == {VPD}
    assert [one.since for one in found if one.what is IssueKind.DEAD_LETTERS] == [NOON]
    return {(one.what, one.number, one.code) for one in found}


async def test_open_letters_need_somebody_unless_they_are_held_on_purpose_and_so_does_a_plan_for_two(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(module_database, passwords) as rig:
        letters = await rig.letters(*["A!"] * 11)
        held = Selection(ids=tuple(letters[:4]), search=Search())
        await rig.one.operator().hold(VPD, held, NOON + timedelta(hours=1), "the trust looks for the value")
        assert await told(rig) == {(IssueKind.DEAD_LETTERS, 7, "")}
        rig.clock.set(NOON + timedelta(hours=2))
        await rig.planner.plan(VPD, "discard", OPEN, "ann", "an old test file")
        assert {(what, number) for what, number, _ in await told(rig)} == {
            (IssueKind.DEAD_LETTERS, 11),
            (IssueKind.REPLAYS, 1),
        }
