"""Certifications that would expire immediately in the LMS, and those with a future date."""

from collections.abc import Sequence
from datetime import timedelta

from shared import events
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import Certification, OperationResult
from tests.service.outbound.bench import make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.outbound.withdrawals import achieved, states


class RejectsExpiredDriver:
    """A driver that rejects completions from before 2026 because the LMS would expire them immediately."""

    def __init__(self, driver: SandboxDriver) -> None:
        self._driver = driver
        self.check, self.close = driver.check, driver.close
        self.add_evidence = driver.add_evidence

    async def record_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        refused = OperationResult("rejected", "run-out")
        results = iter(
            await self._driver.record_completion(
                [certification for certification in certifications if certification.completed_on > "2026"]
            )
        )
        return [next(results) if certification.completed_on > "2026" else refused for certification in certifications]


async def test_already_expired_training_is_recorded_as_evidence(bench: BenchFactory) -> None:
    async with bench(learning=RejectsExpiredDriver) as outbound:
        outbound.lms.add_certification("FIRE", "Fire", 12)
        await outbound.sync_people(make_person())
        await outbound.handle_events(achieved("2025-02-01", "12000001"), achieved("2026-02-01", "12000002"))
        await outbound.reconcile()
        assert len(outbound.lms.evidence()) == 1
        assert [certification["completed_on"] for certification in outbound.lms.certifications()["current"]] == [
            "2026-02-01"
        ]
        delivered_as = {event.key: event.as_ for event in outbound.events_of(events.CertificationDelivered)}
        assert delivered_as == {"12000001": "evidence", "12000002": "certification"}
        assert {state for state, _ in (await states(outbound)).values()} == {"delivered"}


async def test_future_training_waits_for_its_date(bench: BenchFactory) -> None:
    async with bench() as outbound:
        outbound.lms.add_certification("FIRE", "Fire", 12)
        await outbound.sync_people(make_person())
        day = outbound.work.clock.today() + timedelta(days=1)
        await outbound.handle_events(achieved(day.isoformat()))
        await outbound.reconcile()
        assert await states(outbound) == {"12000002": ("wanted", "")}
        outbound.clock.set(outbound.clock.now() + timedelta(days=1))
        await outbound.reconcile()
        assert (await states(outbound))["12000002"][0] == "delivered"
