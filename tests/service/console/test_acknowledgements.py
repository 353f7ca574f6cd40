"""An acknowledged issue needs no attention until it gets worse: on pages, in notifications and in a folder."""

import json
import re
from datetime import timedelta

import pytest

from services.console import attention
from services.console.notifications import store
from services.console.notifications.notifier import Notifier
from services.console.tasks.gauges import TaskGauges
from shared.common.metrics.snapshot import ACKNOWLEDGED, TASKS
from tests.e2e import story
from tests.e2e.trusts import (
    FILES_LMS,
    write_settings,
)
from tests.service.console.web.rig import NOON, open_console_rig
from tests.support.cli import run_cli

pytestmark = pytest.mark.usefixtures("reused_database")

PAGE = "/trusts/991/acknowledge/answers-overdue"


def overdue_issue(number: int, latest=NOON):
    return [
        {"vpd": "991", "what": "answers-overdue", "code": "", "number": number, "since": None, "latest": str(latest)}
    ]


@pytest.fixture
async def console(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as opened:
        await opened.sign_in("operator")
        opened.responses["confirmations/attention"] = overdue_issue(3)
        yield opened


async def poll(console) -> list[tuple[str, int]]:
    """Make the console poll the services, and return the issues that it would send notifications about."""
    site = console.site
    await Notifier(site.work, site.config, site.client, attention.create_issue_check(dict)).poll()
    async with site.work.reading() as connection:
        return [(issue.issue.what, issue.issue.number) for issue in await store.list_tracked(connection)]


async def test_the_page_acknowledges_with_a_reason_and_can_undo_it(console) -> None:
    assert PAGE in (await console.browser.get("/trusts/991/tonight")).text
    assert (await console.form(PAGE, PAGE, number="3", why=" ")).status_code == 422
    assert (await console.form(PAGE, PAGE, number="2", why="seen when there were two")).status_code == 409

    assert (await console.form(PAGE, PAGE, number="3", why="<b>from before the restore</b>")).status_code == 303
    tonight = (await console.browser.get("/trusts/991/tonight")).text
    assert "There are no incidents." in tonight
    assert "person-1: &lt;b&gt;from before the restore" in tonight
    assert await poll(console) == []
    async with console.site.work.reading() as connection:
        assert (await TaskGauges().read(connection, (), NOON))[ACKNOWLEDGED] == {("991", "answers-overdue", ""): 3}

    assert (await console.form(PAGE, PAGE, number="3", undo="yes", why="ESR asks")).status_code == 303
    assert await poll(console) == [("answers-overdue", 3)]
    assert [(who, action, why) for _, who, action, _, why in await console.audit_events()][-2:] == [
        ("person-1", "acknowledge", "<b>from before the restore</b>"),
        ("person-1", "undo acknowledgement", "ESR asks"),
    ]


async def test_a_viewer_cannot_acknowledge_and_an_unknown_kind_is_not_found(console) -> None:
    csrf = await console.csrf(PAGE)
    unknown = await console.browser.post("/trusts/991/acknowledge/nothing", data={"csrf": csrf, "why": "test"})
    assert unknown.status_code == 404
    await console.sign_in("viewer")
    assert PAGE not in (await console.browser.get("/trusts/991/tonight")).text
    assert (await console.form("/trusts/991/tonight", PAGE, number="3", why="test")).status_code == 403


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        ([overdue_issue(3)], []),
        ([overdue_issue(2)], []),
        ([503, overdue_issue(3)], []),
        ([overdue_issue(4)], [("answers-overdue", 4)]),
        ([overdue_issue(3, NOON + timedelta(hours=1))], [("answers-overdue", 3)]),
        ([overdue_issue(1), overdue_issue(2)], [("answers-overdue", 2)]),
        ([[], overdue_issue(1)], [("answers-overdue", 1)]),
        ([overdue_issue(4), overdue_issue(3)], [("answers-overdue", 3)]),
    ],
    ids=["same", "fewer", "outage", "more", "newer", "fewer, then more", "ended, then back", "more, then fewer"],
)
async def test_acknowledgement_covers_only_existing_occurrences(console, history, expected) -> None:
    await console.form(PAGE, PAGE, number="3", why="from before the restore")
    for response in history:
        console.responses["confirmations/attention"] = response
        issues = await poll(console)
    assert issues == expected
    assert [
        (issue.what, issue.number) for issue in (await console.site.fetch_issues(console.site.config.trusts)).issues
    ] == expected


async def test_metrics_count_the_open_tasks_and_silence_a_kind_that_is_set_aside(console) -> None:
    async def read_gauges():
        site = console.site
        notifier = Notifier(site.work, site.config, site.client, attention.create_issue_check(dict))
        await notifier.poll()
        async with site.work.reading() as connection:
            gauges = await notifier.read_metrics(connection, (), NOON)
        return gauges[TASKS], set(gauges[ACKNOWLEDGED])

    console.responses["confirmations/attention"] = [overdue_issue(3)[0] | {"what": "answers-odd"}]
    assert await read_gauges() == ({("991", "answers-odd", "esr"): 1}, set())
    (key,) = re.findall(r'id="task-(\w+)"', (await console.browser.get("/trusts/991/tasks")).text)
    await console.form(f"/trusts/991/tasks/{key}", f"/trusts/991/tasks/{key}", why="known")
    assert await read_gauges() == ({}, {("991", "answers-odd", "")})


def test_a_task_is_not_acknowledged_but_set_aside_and_then_leaves_the_status(tmp_path) -> None:
    write_settings(tmp_path, {"999": FILES_LMS})
    story.put(tmp_path, "999", story.FULL, story.sample("999", story.FULL))
    story.put(tmp_path, "999", story.ANSWERS, story.answers("999"))
    arguments = (str(tmp_path), "--now", "2026-03-02T06:00")
    assert "[answers-odd]" in run_cli("once", *arguments, code=0).stdout
    assert "answers-odd" in run_cli("admin", "acknowledge", *arguments, "duplicates", "--why", "test", code=2).stderr
    assert "tasks set-aside" in run_cli("admin", "acknowledge", *arguments, "answers-odd", "--why", "x", code=2).stderr

    run_cli("tasks", "set-aside", *arguments, "answers-odd", "--why", "sent before the restore", code=0)

    trust = json.loads(run_cli("once", *arguments, "--json", code=0).stdout)["trusts"]["999"]
    assert "answers-odd" not in [issue["what"] for issue in trust["needs_somebody"]]
    assert trust["tasks"]["set_aside"] == 1
    run_cli("tasks", "set-aside", *arguments, "answers-odd", "--undo", "--why", "ESR asks", code=0)
    assert "[answers-odd]" in run_cli("status", *arguments, code=0).stdout
