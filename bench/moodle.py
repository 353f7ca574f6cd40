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
ACHIEVEMENTS_PER_PERSON = 7
"""Number of achievements that each person holds."""
BATCH = 200
LARGE_TRUST_PEOPLE = 20_000
"""Number of people in the largest trusts."""

RESPONSE_SECONDS, RATING_SECONDS, CREATION_SECONDS = 0.05, 0.008, 0.07


class SlowTransport(httpx2.AsyncBaseTransport):
    """A transport that adds a real site's latency to the simulator."""

    def __init__(self, site: SandboxMoodle) -> None:
        self._inner = httpx2.ASGITransport(create_app(site))

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        body = request.content
        ratings = body.count(b"%22grade%22") + body.count(b"wsfunction=core_competency_grade_competency")
        await asyncio.sleep(
            RESPONSE_SECONDS
            + ratings * RATING_SECONDS
            + body.count(b"wsfunction=core_user_create_users") * CREATION_SECONDS
        )
        return await self._inner.handle_async_request(request)


async def measure_first_sync(folder: Path, *, plugin: bool) -> tuple[int, float]:
    """Return the number of calls and the seconds that the first sync takes."""
    site = SandboxMoodle(folder / "moodle.sqlite")
    site.add_account(username="known", firstname="Known", lastname="Account", email="k@x.example", idnumber="known")
    framework = site.competencies.add_framework("CSTF")
    names = [f"C{number}" for number in range(ACHIEVEMENTS_PER_PERSON)]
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
    driver = MoodleRest(settings, [], lambda: TOKEN, transport=SlowTransport(site))
    accounts = [
        Account(f"999-{index}", f"u{index}", "Fern", "Placeholder", f"u{index}@x.example", "PERM")
        for index in range(PEOPLE)
    ]
    certifications = [Certification(account.idnumber, name, "2026-03-02", "") for account in accounts for name in names]
    started = time.perf_counter()
    for first in range(0, len(accounts), BATCH):
        answers = await driver.ensure_account(accounts[first : first + BATCH])
        assert all(answer.is_successful for answer in answers)
    for first in range(0, len(certifications), BATCH):
        answers = await driver.record_completion(certifications[first : first + BATCH])
        assert all(answer.is_successful for answer in answers)
    elapsed = time.perf_counter() - started
    await driver.close()
    return len(site.calls), elapsed


async def main() -> None:
    """Measure with the plugin, then without it."""
    results = {}
    for plugin in (True, False):
        with TemporaryDirectory() as folder:
            results[plugin] = await measure_first_sync(Path(folder), plugin=plugin)
    print(
        f"{PEOPLE} people with {ACHIEVEMENTS_PER_PERSON} achievements each; hours are extrapolated to "
        f"{LARGE_TRUST_PEOPLE} people"
    )
    for plugin, (calls, elapsed) in results.items():
        hours = elapsed / PEOPLE * LARGE_TRUST_PEOPLE / 3600
        name = "with the plugin" if plugin else "without it"
        print(f"  {name:16} {calls / PEOPLE:5.1f} calls a person  {elapsed / PEOPLE:5.2f} s a person  {hours:5.1f} h")
    print(f"  {results[False][1] / results[True][1]:.1f} times as fast")


if __name__ == "__main__":
    asyncio.run(main())
