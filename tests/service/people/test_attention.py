"""Issues about people that need an operator's decision."""

from collections.abc import Mapping
from typing import Any

from services.people import attention
from shared.config import TrustConfig
from shared.contracts.issues import IssueKind
from tests.service.people.rig import VPD, Rig, assignment, person, rigged

SELF = {"last_name": "Mockford", "date_of_birth": "1990-01-15", "ni_number": "QQ123456C"}
BANK: Mapping[str, Any] = {"exclude": {"payrolls": ["Bank"]}}


async def told(rig: Rig, people: Mapping[str, Any]) -> set[tuple[str, IssueKind, int]]:
    trusts = [TrustConfig.model_validate({"vpd": VPD, "people": people}), TrustConfig(vpd="992")]
    async with rig.work.engine.connect() as connection:
        found = await attention.find_issues(connection, trusts, rig.clock.now())
    return {(one.vpd, one.what, one.number) for one in found}


async def test_suspected_duplicates_and_a_changed_restriction_need_somebody(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(database, passwords, {"people": BANK}) as (rig,):
        await rig.take(person("1", **SELF), assignment("1"))
        assert await told(rig, BANK) == set()
        await rig.take(person("2", **SELF), assignment("2"))
        assert await told(rig, BANK) == {(VPD, IssueKind.DUPLICATES, 1)}
        assert await told(rig, {}) == {(VPD, IssueKind.DUPLICATES, 1), (VPD, IssueKind.RESTRICTION, 1)}
