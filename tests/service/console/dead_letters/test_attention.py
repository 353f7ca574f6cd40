"""Which dead letters and bulk plans need attention."""

from collections.abc import Mapping
from datetime import timedelta

import pytest

from services.console.dead_letters.search import Search, Selection
from services.console.domain import DeadLetterError
from shared.contracts.attention.issues import IssueKind
from tests.service.console.dead_letters.rig import ALL_OPEN, NOON, VPD, DeadLetterRig, running_rig
from tests.support.features import find_issues
from tests.support.trust_settings import build_trust_config


async def list_issues(rig: DeadLetterRig) -> set[tuple[IssueKind, int, str]]:
    async with rig.engine.connect() as connection:
        issues = await find_issues(
            "console", connection, [build_trust_config(vpd=VPD), build_trust_config(vpd="992")], rig.clock.now()
        )
    assert {issue.vpd for issue in issues} == {VPD}
    assert [issue.since for issue in issues if issue.what is IssueKind.DEAD_LETTERS] == [NOON]
    return {(issue.what, issue.number, issue.code) for issue in issues}


async def test_open_letters_not_on_hold_and_unapproved_plans_need_attention(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(module_database, passwords) as rig:
        letters = await rig.create_letters(*["A!"] * 11)
        held = Selection(ids=tuple(letters[:4]), search=Search())
        with pytest.raises(DeadLetterError, match="must end in the future"):
            await rig.first_replica.operator().hold(VPD, held, NOON - timedelta(days=1), "a mistyped year")
        await rig.first_replica.operator().hold(VPD, held, NOON + timedelta(hours=1), "the trust looks for the value")
        assert await list_issues(rig) == {(IssueKind.DEAD_LETTERS, 7, "")}
        rig.clock.set(NOON + timedelta(hours=2))
        await rig.planner.plan(VPD, "discard", ALL_OPEN, "ann", "an old test file")
        assert {(kind, number) for kind, number, _ in await list_issues(rig)} == {
            (IssueKind.DEAD_LETTERS, 11),
            (IssueKind.REPLAYS, 1),
        }
