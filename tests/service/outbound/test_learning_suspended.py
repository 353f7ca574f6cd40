"""Training that an LMS rejects for a suspended account is sent again when the account is reactivated."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from sqlalchemy import text

from shared import events
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import Certification, Evidence, Finding, OperationResult
from tests.service.outbound.bench import FEED, VPD, OutboundBench, make_person, outbound_bench


class RejectsSuspendedDriver:
    """Records nothing for suspended accounts, as the driver for Moodle does."""

    def __init__(self, driver: SandboxDriver) -> None:
        self._driver = driver
        self.calls = 0

    async def record_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        results = []
        for certification in certifications:
            self.calls += 1
            account = await self._driver.find_account(certification.idnumber)
            refused = account is not None and account.suspended
            outcome = (
                [OperationResult("rejected", "account-suspended")]
                if refused
                else await self._driver.record_completion([certification])
            )
            results += outcome
        return results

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


async def test_rejected_training_is_resent_after_reactivation(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    drivers: list[RejectsSuspendedDriver] = []

    def learning(driver: SandboxDriver) -> RejectsSuspendedDriver:
        drivers.append(RejectsSuspendedDriver(driver))
        return drivers[0]

    async with outbound_bench(database, passwords, tmp_path, learning=learning) as outbound:
        outbound.lms.add_certification("FIRE", "Fire", 12)
        await outbound.sync_people(make_person())
        await outbound.sync_people(make_person(state="leaver", revision=2, termination_date="2026-03-01"))
        assert outbound.account()["suspended"]
        await outbound.handle_events(achieved())
        await outbound.reconcile()
        assert await state(outbound) == ("refused", "account-suspended")
        await outbound.sync_people(
            make_person(state="leaver", revision=3, termination_date="2026-03-01", last_name="Other")
        )
        assert drivers[0].calls == 1

        await outbound.sync_people(make_person(revision=4))
        assert not outbound.account()["suspended"]
        assert await state(outbound) == ("delivered", "")
        assert [certification["completed_on"] for certification in outbound.lms.certifications()["current"]] == [
            "2026-02-01"
        ]
