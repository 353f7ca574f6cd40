"""Reconciliation terminates whatever an LMS refuses: a step that changed nothing is not repeated."""

import random
from collections import Counter
from collections.abc import Sequence
from typing import Any

import pytest

from sandbox.lms.site import SandboxLms
from sandbox.lms.validation import SandboxResult
from tests.service.outbound.accounts.test_jobs import FOLLOW, job, organisation, position
from tests.service.outbound.bench import somebody
from tests.service.outbound.conftest import Open

MANY_ROUNDS = 60


class Moody:
    """An LMS that refuses a fixed pseudo-random subset of operations, and counts its calls."""

    def __init__(self, lms: SandboxLms, seed: int) -> None:
        self._apply = lms.apply
        self._seed = seed
        self.asked: Counter[str] = Counter()

    def __call__(self, operations: Sequence[Any]) -> list[SandboxResult]:
        answers: list[SandboxResult] = []
        for one in operations:
            said = one.model_dump_json()
            self.asked[said] += 1
            refuses = random.Random(f"{self._seed}{said}").random() < 0.4
            answers += (
                [SandboxResult(status="rejected", code="refused", reason="no")] if refuses else self._apply([one])
            )
        return answers


async def test_a_refused_job_and_one_that_is_to_go_do_not_chase_each_other(bench: Open) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.night(somebody(jobs=(job("41"),)))
        await outbound.tell(somebody(revision=2, jobs=(job("42", end="2019-01-01"),)))
        rounds = 0
        while await outbound.reconciler.run():
            rounds += 1
            assert rounds < MANY_ROUNDS
        assert outbound.lms.jobs() == []


@pytest.mark.parametrize("seed", range(6))
async def test_every_round_ends_whatever_is_refused(bench: Open, monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        moody = Moody(outbound.lms, seed)
        monkeypatch.setattr(outbound.lms, "apply", moody)
        draw = random.Random(seed)
        await outbound.hear(organisation("O1", parent="O0"), organisation("O0"), position("P1"))
        for revision in range(1, 4):
            people = [
                somebody(
                    f"900000{number}",
                    revision=revision,
                    email=f"p{number}@trust.example",
                    employee_number=f"2900000{number}",
                    state=draw.choice(["employee", "employee", "applicant", "leaver"]),
                    jobs=tuple(
                        job(f"{number}{part}", manager=f"900000{draw.randrange(1, 7)}")
                        for part in range(draw.randrange(3))
                    ),
                )
                for number in range(1, 7)
            ]
            await outbound.tell(*people)
            rounds = 0
            while await outbound.reconciler.run():
                rounds += 1
                assert rounds < MANY_ROUNDS, moody.asked.most_common(3)
