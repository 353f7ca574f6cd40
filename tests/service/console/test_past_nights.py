"""The grid of the last nights, as the page shows it."""

import re
from datetime import date, datetime, timedelta

import httpx2
import pytest

from esrbridge.console import create_console_app
from esrbridge.folder import STATE
from esrbridge.once import log_file
from services.console.issues import history
from services.console.web.access.demo import DemoAccounts
from shared.common.clock import LONDON
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.feeds.ingest import FeedDay
from tests.e2e.trusts import advance_clock, open_trust, perform_file_action, put
from tests.service.console.web.rig import NOON, open_console_rig

MORNING = datetime(2026, 3, 4, 7, tzinfo=LONDON)
APPLIED = [FeedDay(vpd="991", day=date(2026, 3, 4), applied=True, issues={})]


@pytest.fixture
async def connection(module_database, passwords):
    async with (
        open_console_rig(module_database, passwords["console"]) as console,
        console.site.work.engine.connect() as opened,
    ):
        yield opened


async def test_a_night_ends_at_noon_and_is_as_bad_as_its_worst_issue(connection) -> None:
    await history.record_night_issues(connection, [Issue("991", IssueKind.FILE_LATE, 1)], MORNING - timedelta(hours=8))
    await history.record_night_issues(connection, [Issue("991", IssueKind.MATCHES, 9)], MORNING)
    await history.record_night_issues(connection, [Issue("991", IssueKind.MATCHES, 2)], MORNING + timedelta(hours=4))
    await history.record_night_issues(connection, [Issue("991", IssueKind.FILE_LOST, 3)], NOON + timedelta(hours=1))
    today, last, before, *_ = (await history.list_nights(connection, ["991"], APPLIED, NOON + timedelta(hours=1)))[
        "991"
    ]
    assert (today.day, today.state) == (date(2026, 3, 5), "act")
    assert (last.day, last.state) == (date(2026, 3, 4), "see")
    assert {(issue.what, issue.number) for issue in last.issues} == {
        (IssueKind.FILE_LATE, 1),
        (IssueKind.MATCHES, 9),
    }
    assert before.state == "idle"


async def test_night_is_good_only_if_its_file_was_applied(connection) -> None:
    nights = await history.list_nights(connection, ["991", "992"], APPLIED, MORNING)
    assert [nights[vpd][0].state for vpd in ("991", "992")] == ["good", "idle"]
    assert (await history.list_nights(connection, ["991"], None, MORNING))["991"][0].state == "unknown"


async def test_a_short_outage_spoils_no_night(connection) -> None:
    outage = Issue("991", IssueKind.LMS_WAITS, 1, "LMS_UNAVAILABLE", MORNING - timedelta(minutes=30))
    await history.record_night_issues(connection, [outage], MORNING)
    assert (await history.list_nights(connection, ["991"], APPLIED, MORNING))["991"][0].state == "good"
    await history.record_night_issues(connection, [outage], MORNING + timedelta(minutes=30))
    assert (await history.list_nights(connection, ["991"], APPLIED, MORNING))["991"][0].state == "act"


async def read_grid(trust) -> list[str]:
    """Return the states on the page *Last night*, the oldest first."""
    pages = create_console_app(trust.bridge, trust.clock, DemoAccounts(trust.bridge.config, "a password"))
    async with httpx2.AsyncClient(transport=httpx2.ASGITransport(pages), base_url="http://console") as browser:
        [csrf] = re.findall(r'name="csrf" value="([^"]+)"', (await browser.get("/sign-in")).text)
        await browser.post("/sign-in", data={"csrf": csrf, "account": "operator", "password": "a password"})
        page = await browser.get(f"/trusts/{trust.vpd}/tonight")
    assert page.status_code == 200
    return re.findall(r'class="app-night app-night--(\w+)"', page.text)


async def test_the_grid_comes_from_stored_files_although_no_console_was_running(tmp_path) -> None:
    (tmp_path / STATE).mkdir()
    monday = date(2026, 3, 2)
    calendar = {"days": ["mon", "tue", "wed", "thu", "fri"]}
    with log_file(tmp_path):
        async with open_trust(tmp_path, "999", now="2026-03-02T06:00", calendar=calendar) as trust:
            put(trust, monday, 1, range(1, 4), full=True)
            await trust.run_night()
            advance_clock(trust, days=1)
            put(trust, monday + timedelta(days=1), 2, [1])
            await trust.run_night()
            advance_clock(trust, days=2)  # Wednesday's file never comes, so Thursday's is held
            held = put(trust, monday + timedelta(days=3), 4, [2])
            await trust.run_night()
            advance_clock(trust, days=4)
            expected = ["idle"] * 6 + ["good", "good", "see", "act", "see", "idle", "idle", "idle"]
            assert await read_grid(trust) == expected

            await perform_file_action(trust, "release", held)
            await trust.run_night()
            assert await read_grid(trust) == expected  # applying it now does not make its night good
