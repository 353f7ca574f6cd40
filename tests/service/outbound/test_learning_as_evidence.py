"""Certifications that would expire immediately in the LMS, and those with a future date."""

from collections.abc import Sequence
from datetime import timedelta

from shared import events
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import Certification, OperationResult
from tests.service.outbound.bench import somebody
from tests.service.outbound.conftest import Open
from tests.service.outbound.test_learning_withdrawn import achieved, states


class EndsAtOnce:
    """A driver that rejects completions from before 2026 because the LMS would expire them immediately."""

    def __init__(self, driver: SandboxDriver) -> None:
        self._driver = driver
        self.check, self.close = driver.check, driver.close
        self.add_evidence = driver.add_evidence

    async def record_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        refused = OperationResult("rejected", "run-out")
        taken = iter(await self._driver.record_completion([one for one in certifications if one.completed_on > "2026"]))
        return [next(taken) if one.completed_on > "2026" else refused for one in certifications]


async def test_training_that_the_lms_would_end_at_once_is_kept_as_evidence(bench: Open) -> None:
    async with bench(learning=EndsAtOnce) as outbound:
        outbound.lms.add_certification("FIRE", "Fire", 12)
        await outbound.night(somebody())
        await outbound.hear(achieved("2025-02-01", "12000001"), achieved("2026-02-01", "12000002"))
        await outbound.settle()
        assert len(outbound.lms.evidence()) == 1
        assert [one["completed_on"] for one in outbound.lms.certifications()["current"]] == ["2026-02-01"]
        told = {one.key: one.as_ for one in outbound.of(events.CertificationDelivered)}
        assert told == {"12000001": "evidence", "12000002": "certification"}
        assert {state for state, _ in (await states(outbound)).values()} == {"delivered"}


async def test_training_of_a_day_to_come_waits_for_that_day(bench: Open) -> None:
    async with bench() as outbound:
        outbound.lms.add_certification("FIRE", "Fire", 12)
        await outbound.night(somebody())
        day = outbound.work.clock.today() + timedelta(days=1)
        await outbound.hear(achieved(day.isoformat()))
        await outbound.settle()
        assert await states(outbound) == {"12000002": ("wanted", "")}
        outbound.clock.set(outbound.clock.now() + timedelta(days=1))
        await outbound.settle()
        assert (await states(outbound))["12000002"][0] == "delivered"
