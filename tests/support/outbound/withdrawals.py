"""Events that withdraw training from the LMS."""

from sqlalchemy import text

from shared import events
from shared.lms.products.sandbox.writer import SandboxDriver
from tests.service.outbound.bench import FEED, VPD, OutboundBench


def evidence(key: str = "12000001") -> events.EvidenceRecorded:
    return events.EvidenceRecorded(
        vpd=VPD, cause=FEED, person_id="9000001", key=key, revision=1, competence_name="Local|Course|",
        achieved_on="2026-02-01",
    )  # fmt: skip


def achieved(day: str = "2026-02-01", key: str = "12000002") -> events.CompetenceAchieved:
    return events.CompetenceAchieved(
        vpd=VPD, cause=FEED, person_id="9000001", key=key, revision=1, competence_name="Fire|", achieved_on=day,
        certification="FIRE",
    )  # fmt: skip


def withdrawal(key: str, *, withdraw: bool) -> events.CompetenceWithdrawn:
    return events.CompetenceWithdrawn(vpd=VPD, cause=FEED, person_id="9000001", key=key, revision=2, withdraw=withdraw)


async def states(outbound: OutboundBench) -> dict[str, tuple[str, str]]:
    async with outbound.work.engine.connect() as connection:
        rows = await connection.execute(text("SELECT key, state, code FROM outbound.deliveries"))
        return {row.key: (row.state, row.code) for row in rows}


class NoWithdrawalDriver:
    """A driver that can record training but not withdraw it."""

    def __init__(self, driver: SandboxDriver) -> None:
        self.check, self.close = driver.check, driver.close
        self.record_completion, self.add_evidence = driver.record_completion, driver.add_evidence
