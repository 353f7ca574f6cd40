"""One pass writes several batches of training, and records each before the next."""

import pytest
from msgspec.structs import replace

from shared.errors import LmsUnavailableError
from shared.lms import product
from shared.lms.writer_port import OperationResult
from tests.service.outbound.bench import make_person
from tests.support.outbound.withdrawals import achieved, states

BATCH = 2
TRAINING = [replace(achieved(f"2026-01-0{day}", str(day)), certification=f"C{day}") for day in range(1, 7)]


class FailingDriver:
    """Records the size of each call. The second one raises ``failure``, or answers with it."""

    def __init__(self, driver, failure):
        self.check, self.close, self.add_evidence = driver.check, driver.close, driver.add_evidence
        self._driver, self._failure = driver, failure
        self.calls = []

    async def record_completion(self, certifications):
        self.calls.append(len(certifications))
        if len(self.calls) != 2 or not self._failure:
            return await self._driver.record_completion(certifications)
        if isinstance(self._failure, Exception):
            raise self._failure
        return [self._failure] * len(certifications)


@pytest.mark.parametrize(
    ("failure", "calls", "delivered"),
    [(None, 3, "123456"), (LmsUnavailableError("down"), 2, "12"), (OperationResult("unknown"), 2, "12")],
)
async def test_pass_keeps_the_batches_before_a_failure_and_sends_no_more(bench, monkeypatch, failure, calls, delivered):
    monkeypatch.setattr(product, "DEFAULT_BATCH_SIZE", BATCH)
    async with bench(learning=lambda driver: FailingDriver(driver, failure)) as outbound:
        for event in TRAINING:
            outbound.lms.add_certification(event.certification, "Course", 12)
        await outbound.sync_people(make_person())
        await outbound.handle_events(*TRAINING)
        await outbound.reconciler.run()
        assert outbound.site.learning.calls == [BATCH] * calls
        assert {key for key, (state, _) in (await states(outbound)).items() if state == "delivered"} == set(delivered)
