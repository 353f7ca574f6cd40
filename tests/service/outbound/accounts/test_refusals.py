"""Reconciliation terminates whatever an LMS refuses: a step that changed nothing is not repeated."""

import random
from collections import Counter
from collections.abc import Sequence
from typing import Any

import pytest

from sandbox.lms.site import SandboxLms
from sandbox.lms.validation import SandboxResult
from tests.service.outbound.bench import make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.outbound.jobs import WITH_JOBS, job, organisation, position

MAX_PASSES = 60


class RandomlyRefusingLms:
    """An LMS that refuses a fixed pseudo-random subset of operations, and counts its calls."""

    def __init__(self, lms: SandboxLms, seed: int) -> None:
        self._apply = lms.apply
        self._seed = seed
        self.calls: Counter[str] = Counter()

    def __call__(self, operations: Sequence[Any]) -> list[SandboxResult]:
        results: list[SandboxResult] = []
        for operation in operations:
            serialised = operation.model_dump_json()
            self.calls[serialised] += 1
            refuses = random.Random(f"{self._seed}{serialised}").random() < 0.4
            results += (
                [SandboxResult(status="rejected", code="refused", reason="no")] if refuses else self._apply([operation])
            )
        return results


async def test_refused_job_and_a_job_removal_do_not_loop(bench: BenchFactory) -> None:
    async with bench(accounts=WITH_JOBS) as outbound:
        await outbound.sync_people(make_person(jobs=(job("41"),)))
        await outbound.send_people(make_person(revision=2, jobs=(job("42", end="2019-01-01"),)))
        passes = 0
        while await outbound.reconciler.run():
            passes += 1
            assert passes < MAX_PASSES
        assert outbound.lms.jobs() == []


@pytest.mark.parametrize("seed", range(6))
async def test_reconciliation_ends_whatever_is_refused(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    async with bench(accounts=WITH_JOBS) as outbound:
        lms = RandomlyRefusingLms(outbound.lms, seed)
        monkeypatch.setattr(outbound.lms, "apply", lms)
        rng = random.Random(seed)
        await outbound.handle_events(organisation("O1", parent="O0"), organisation("O0"), position("P1"))
        for revision in range(1, 4):
            people = [
                make_person(
                    f"900000{number}",
                    revision=revision,
                    email=f"p{number}@trust.example",
                    employee_number=f"2900000{number}",
                    state=rng.choice(["employee", "employee", "applicant", "leaver"]),
                    jobs=tuple(
                        job(f"{number}{part}", manager=f"900000{rng.randrange(1, 7)}")
                        for part in range(rng.randrange(3))
                    ),
                )
                for number in range(1, 7)
            ]
            await outbound.send_people(*people)
            passes = 0
            while await outbound.reconciler.run():
                passes += 1
                assert passes < MAX_PASSES, lms.calls.most_common(3)
