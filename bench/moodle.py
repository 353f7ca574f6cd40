"""Benchmark a large trust's first Moodle sync: calls and time per person, with and without the plugin.

A simulator answers each call after 50 ms. A rating adds 8 ms and a new account 70 ms, as measured on a real Moodle 4.3
on two cores.
"""

import asyncio
import time
from pathlib import Path
from tempfile import TemporaryDirectory

import httpx2

from sandbox.moodle.access import FUNCTIONS, PLUGIN
from sandbox.moodle.http import create_app
from sandbox.moodle.site import TOKEN, SandboxMoodle
from shared.config.lms import LmsSettings
from shared.lms.products.moodle.writer import MoodleRest
from shared.lms.writer_port import Account, Certification

PEOPLE = 100
ACHIEVEMENTS = 7
"""Number of achievements that each person holds."""
BATCH = 200
NATION = 20_000
"""Number of people in the largest trusts."""

ANSWER, RATING, CREATION = 0.05, 0.008, 0.07


class Far(httpx2.AsyncBaseTransport):
    """A transport that adds a real site's latency to the simulator."""

    def __init__(self, site: SandboxMoodle) -> None:
        self._way = httpx2.ASGITransport(create_app(site))

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        body = request.content
        ratings = body.count(b"%22grade%22") + body.count(b"wsfunction=core_competency_grade_competency")
        await asyncio.sleep(ANSWER + ratings * RATING + body.count(b"wsfunction=core_user_create_users") * CREATION)
        return await self._way.handle_async_request(request)


async def night(folder: Path, *, plugin: bool) -> tuple[int, float]:
    """Return the number of calls and the seconds that the first sync takes."""
    site = SandboxMoodle(folder / "moodle.sqlite")
    site.add_account(username="known", firstname="Known", lastname="Account", email="k@x.example", idnumber="known")
    framework = site.competencies.add_framework("CSTF")
    names = [f"C{number}" for number in range(ACHIEVEMENTS)]
    for name in names:
        site.competencies.add(framework, name)
    site.offer(*FUNCTIONS, *([PLUGIN] if plugin else []))
    settings = LmsSettings.model_validate(
        {
            "driver": "moodle-rest",
            "url": "https://moodle.example",
            "token_file": "token",
            "moodle": {"known_user": "known", "framework": framework},
        }
    )
    driver = MoodleRest(settings, [], lambda: TOKEN, transport=Far(site))
    accounts = [
        Account(f"999-{one}", f"u{one}", "Fern", "Placeholder", f"u{one}@x.example", "PERM") for one in range(PEOPLE)
    ]
    learnt = [Certification(one.idnumber, name, "2026-03-02", "") for one in accounts for name in names]
    began = time.perf_counter()
    for first in range(0, len(accounts), BATCH):
        answers = await driver.ensure_account(accounts[first : first + BATCH])
        assert all(answer.is_successful for answer in answers)
    for first in range(0, len(learnt), BATCH):
        answers = await driver.record_completion(learnt[first : first + BATCH])
        assert all(answer.is_successful for answer in answers)
    took = time.perf_counter() - began
    await driver.close()
    return len(site.calls), took


async def main() -> None:
    """Measure with the plugin, then without it."""
    found = {}
    for plugin in (True, False):
        with TemporaryDirectory() as folder:
            found[plugin] = await night(Path(folder), plugin=plugin)
    print(f"{PEOPLE} people with {ACHIEVEMENTS} achievements each; hours are extrapolated to {NATION} people")
    for plugin, (calls, took) in found.items():
        hours = took / PEOPLE * NATION / 3600
        name = "with the plugin" if plugin else "without it"
        print(f"  {name:16} {calls / PEOPLE:5.1f} calls a person  {took / PEOPLE:5.2f} s a person  {hours:5.1f} h")
    print(f"  {found[False][1] / found[True][1]:.1f} times as fast")


if __name__ == "__main__":
    asyncio.run(main())
