"""A simulated Moodle with competencies to rate."""

import json
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx2
import pytest

from sandbox.moodle.http import create_app
from sandbox.moodle.site import TOKEN, SandboxMoodle
from shared.config.lms import LmsSettings
from shared.lms.products.moodle.learning import ratings as moodle_ratings
from shared.lms.products.moodle.writer import MoodleRest
from shared.lms.writer_port import Certification, OperationResult
from tests.unit.shared.lms.conformance.rig_moodle import FIELDS, ManualClock, create_site, settings

APPLIED = OperationResult("applied")
LOST = OperationResult("unknown", "outcome-unknown")
FIRE = Certification("999-1", "FIRE", "2026-03-02", "2027-03-02")
GRADE = moodle_ratings.GRADE


@dataclass(frozen=True, slots=True)
class RatingHarness:
    """A driver, its site, an account and the competency FIRE."""

    driver: MoodleRest
    site: SandboxMoodle
    clock: ManualClock
    framework: int
    user: int
    fire: int

    async def record(self, *certifications: Certification) -> list[OperationResult]:
        return await self.driver.record_completion(certifications)

    @property
    def notes(self) -> list[Any]:
        return [json.loads(note) for note in self.site.competencies.notes(self.user, self.fire)]

    @property
    def rating(self) -> int | None:
        return self.site.competencies.rating(self.user, self.fire)

    def count_grade_calls(self) -> int:
        return sum(name == GRADE for name, _ in self.site.calls)


def create_driver(site: SandboxMoodle, clock: ManualClock, **moodle: Any) -> MoodleRest:
    lms_settings: LmsSettings = settings(**moodle)
    transport = httpx2.ASGITransport(create_app(site))
    return MoodleRest(lms_settings, FIELDS, lambda: TOKEN, transport=transport, clock=clock)


@pytest.fixture
def site(tmp_path: Path) -> SandboxMoodle:
    return create_site(tmp_path)


@pytest.fixture
async def rating_harness(site: SandboxMoodle) -> AsyncIterator[RatingHarness]:
    framework = site.competencies.add_framework("CSTF")
    fire = site.competencies.add(framework, "FIRE")
    site.competencies.add(framework, "fire")
    site.competencies.add(site.competencies.add_framework("OTHER"), "MOVING")
    user = site.add_account(
        username="u1", firstname="Fern", lastname="Mockford", email="u1@x.example", idnumber="999-1"
    )
    clock = ManualClock()
    driver = create_driver(site, clock, framework=framework)
    yield RatingHarness(driver, site, clock, framework, user, fire)
    await driver.close()
