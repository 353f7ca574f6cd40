"""How much ordinary training from ESR the default limit stops, and how much of an accident it lets through."""

from datetime import date, datetime, time, timedelta

import pytest

from shared import events
from shared.lms.writer_port import OperationResult
from tests.service.outbound.bench import FEED, VPD
from tests.service.outbound.decisions import count_issues, decide
from tests.service.outbound.surge_year.trust import InventedTrust

HOLD = "lms-completions"
GO_LIVE = date(2026, 3, 3)
OUTAGE = (date(2026, 5, 12), date(2026, 5, 13), date(2026, 5, 14))
LATE_SHARE = 0.05


class CountingDriver:
    def __init__(self, driver):
        self.check, self.close = driver.check, driver.close
        self.written = 0

    async def record_completion(self, certifications):
        self.written += len(certifications)
        return [OperationResult("applied")] * len(certifications)


async def run_night(outbound, trust, day, name=""):
    """Send the trust's completions as ESR's, and return how many were not written."""
    outbound.clock.set(datetime.combine(day, time(19)))
    achievements = []
    for done in trust.completions:
        achieved_on = date.fromisoformat(done.achieved_on)
        if trust.random.random() < LATE_SHARE:
            achieved_on -= timedelta(trust.random.randrange(90))
        event = events.CompetenceAchieved(
            vpd=VPD, cause=FEED, person_id=done.person_id, key=done.key, revision=done.revision,
            competence_name=name or done.certification, certification=done.certification, achieved_on=str(achieved_on),
        )  # fmt: skip
        achievements.append(event)
    expected = outbound.site.learning.written + len(achievements)
    await outbound.handle_events(*achievements)
    await outbound.sync_people(*trust.news.values())
    trust.completions.clear()
    trust.news.clear()
    outbound.published.clear()
    return expected - outbound.site.learning.written


@pytest.mark.release
@pytest.mark.timeout(0)
@pytest.mark.parametrize("size", [300, 3_000])
async def test_limit_asks_at_most_twice_a_year_and_stops_accidents(bench, capsys, size):
    trust = InventedTrust(size, seed=1)
    for days_ago in range(365, 0, -1):
        trust.train(GO_LIVE - timedelta(days_ago))
    async with bench(learning=CountingDriver, accounts={"max_suspensions_percent": 100}) as outbound:
        assert await run_night(outbound, trust, GO_LIVE) == 0
        questions = []
        for number in range(1, 366):
            day = GO_LIVE + timedelta(number)
            trust.live(day)
            if day not in OUTAGE and await run_night(outbound, trust, day):
                questions.append(f"{day}: {await count_issues(outbound)}")
                await decide(outbound, HOLD, "approve")
                await outbound.reconcile()
        ordinary = outbound.site.learning.written

        staff = [person for person in trust.staff.values() if person.hire_date < "2027"]
        leaks = {}
        accidents = [("mapping", "FIRE", 300, 1), ("file", "IG", 1, 1), ("old parts", "SAFETY", 900, 10)]
        for accident, course, age, parts in [*accidents, ("new parts", "ADULTS", 1, 10)]:
            leaks[accident] = len(staff)
            for part in range(parts):
                day += timedelta(1)
                for person in staff[part::parts]:
                    trust.complete(person, course, day - timedelta(trust.random.randrange(age)))
                leaks[accident] -= await run_night(outbound, trust, day, "Other" if accident == "mapping" else "")
            await decide(outbound, HOLD, "reject")
    with capsys.disabled():
        print(f"{size} staff, {ordinary} written, questions: {questions}, let through: {leaks}")  # noqa: T201
    assert len(questions) <= 2
    assert leaks["mapping"] == leaks["file"] == 0
    assert max(leaks.values()) < size // 3
