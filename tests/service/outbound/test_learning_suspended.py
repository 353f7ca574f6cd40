"""Training that an LMS rejects for a suspended account is sent again when the account is reactivated."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from sqlalchemy import text

from shared import events
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import Certification, Evidence, Finding, OperationResult
from tests.service.outbound.bench import FEED, VPD, OutboundBench, outbound_bench, somebody
from tests.service.outbound.conftest import Open


class Guarded:
    """Records nothing for suspended accounts, as the driver for Moodle does."""

    def __init__(self, driver: SandboxDriver) -> None:
        self._driver = driver
        self.asked = 0

    async def record_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        answers = []
        for one in certifications:
            self.asked += 1
            found = await self._driver.find_account(one.idnumber)
            refused = found is not None and found.suspended
            taken = (
                [OperationResult("rejected", "account-suspended")]
                if refused
                else await self._driver.record_completion([one])
            )
            answers += taken
        return answers

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        return await self._driver.add_evidence(evidence)

    async def check(self) -> list[Finding]:
        return []

    async def close(self) -> None:
        pass


def achieved(person_id: str = "9000001") -> events.CompetenceAchieved:
    return events.CompetenceAchieved(
        vpd=VPD, cause=FEED, person_id=person_id, key="12000002", revision=1, competence_name="Fire|",
        achieved_on="2026-02-01", certification="FIRE",
    )  # fmt: skip


async def state(outbound: OutboundBench) -> tuple[str, str]:
    async with outbound.work.engine.connect() as connection:
        (row,) = await connection.execute(text("SELECT state, code FROM outbound.deliveries"))
        return row.state, row.code


async def test_what_was_refused_for_a_suspended_account_is_told_when_it_is_opened_again(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    made: list[Guarded] = []

    def learning(driver: SandboxDriver) -> Guarded:
        made.append(Guarded(driver))
        return made[0]

    async with outbound_bench(database, passwords, tmp_path, learning=learning) as outbound:
        outbound.lms.add_certification("FIRE", "Fire", 12)
        await outbound.night(somebody())
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-01"))
        assert outbound.account()["suspended"]
        await outbound.hear(achieved())
        await outbound.settle()
        assert await state(outbound) == ("refused", "account-suspended")
        await outbound.night(somebody(state="leaver", revision=3, termination_date="2026-03-01", last_name="Other"))
        assert made[0].asked == 1

        await outbound.night(somebody(revision=4))
        assert not outbound.account()["suspended"]
        assert await state(outbound) == ("delivered", "certified")
        assert [one["completed_on"] for one in outbound.lms.certifications()["current"]] == ["2026-02-01"]


async def test_what_somebody_has_learnt_follows_them_when_two_records_turn_out_to_be_one_human(bench: Open) -> None:
    async with bench() as outbound:
        outbound.lms.add_certification("FIRE", "Fire", 12)
        leaver = {"state": "leaver", "termination_date": "2026-03-01"}
        await outbound.night(somebody(), somebody("9000777", email="new@trust.example"))
        await outbound.hear(achieved())
        await outbound.settle()
        await outbound.night(somebody(revision=2, same_as="9000777", **leaver))
        assert {one["idnumber"] for one in outbound.lms.certifications()["current"]} == {
            "999-9000001", "999-9000777",
        }  # fmt: skip
        asked = await outbound.settle()
        assert asked == 0
