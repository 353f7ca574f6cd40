"""Issues about people that need an operator's decision."""

from collections.abc import Mapping
from typing import Any

from shared.contracts.attention.issues import IssueKind
from tests.service.people.rig import VPD, PeopleRig, assignment, people_rigs, person
from tests.support.features import find_issues
from tests.support.trust_settings import build_trust_config

IDENTITY = {"last_name": "Mockford", "date_of_birth": "1990-01-15", "ni_number": "QQ123456C"}
BANK: Mapping[str, Any] = {"exclude": {"payrolls": ["Bank"]}}


async def current_issues(rig: PeopleRig, people: Mapping[str, Any]) -> set[tuple[str, IssueKind, int]]:
    trusts = [build_trust_config({"vpd": VPD, "people": people}), build_trust_config(vpd="992")]
    async with rig.work.engine.connect() as connection:
        issues = await find_issues("people", connection, trusts, rig.clock.now())
    return {(issue.vpd, issue.what, issue.number) for issue in issues}


async def test_duplicates_and_a_changed_restriction_need_attention(database: str, passwords: Mapping[str, str]) -> None:
    async with people_rigs(database, passwords, {"people": BANK}) as (rig,):
        await rig.process(person("1", **IDENTITY), assignment("1"), person("9"), assignment("9", payroll_name="Bank"))
        assert await current_issues(rig, BANK) == set()
        await rig.process(person("2", **IDENTITY), assignment("2"))
        assert await current_issues(rig, BANK) == {(VPD, IssueKind.DUPLICATES, 1)}
        assert await current_issues(rig, {}) == {(VPD, IssueKind.DUPLICATES, 1), (VPD, IssueKind.RESTRICTION, 1)}
