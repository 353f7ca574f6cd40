"""The example of docs/reference/profiles.md runs the story's first three nights with its published profile alone."""

import json
from functools import partial
from pathlib import Path

import pytest

from esrbridge.local import LocalRabbitMQ
from tests.dialects import story
from tests.dialects.known import EXAMPLE
from tests.dialects.trust import Trust
from tests.e2e import story as sample
from tests.e2e.stack import running_stack
from tests.e2e.trusts import open_lms, write_settings
from tests.support.cli import run_cli
from tests.support.embedded import reuse_database

VPD = "901"
SETTINGS = {"profile": str(Path(__file__).parents[2] / "docs/examples/example-esr.yaml")}
NIGHTS = story.DAYS[:3]
MORNING_AFTER = story.DAYS[3]

IN_ESR = [
    "Fern BLS 2026-02-20 2027-02-20",
    "Fern FIRE 2024-04-10 2026-04-10",
    "Fern FIRE 2026-03-02 2028-03-02",
    "Fern SGA1 2026-02-27 2028-12-31",
    "Rowan FIRE 2026-03-02 2028-03-02",
    "Rowan SGA1 2024-06-11 2027-06-11",
    "Zoë BLS 2025-09-01 2026-09-01",
]
WRITTEN_TO_LMS = {
    "Ash Dummett person5@trust.example suspended",
    "Fern FIRE 2024-04-10 2026-04-10 history",
    "Fern Sampleton person1@trust.example PERM",
    "Orla O'Specimen person4@trust.example PERM",
    "Rowan Mockford person2@trust.example PERM",
    "Rowan SGA1 2024-06-11 2027-06-11 current",
    "Zoë BLS 2025-09-01 2026-09-01 current",
    "Zoë Placeholder person3@trust.example suspended",
}
FINAL_COUNTS = {"confirmed": 3, "rejected": 1, "worklist": 1}


def assert_story_has_arrived(trust, worklist):
    assert trust.describe_esr() == IN_ESR
    assert set(trust.describe_lms()) >= WRITTEN_TO_LMS
    assert [(entry["action"], entry["person_id"]) for entry in worklist] == [("delete", "9000002")]


def test_three_nights_in_a_folder(tmp_path):
    write_settings(tmp_path, {VPD: SETTINGS})
    trust = Trust(EXAMPLE, tmp_path, VPD)

    run_cli("check", tmp_path)
    with reuse_database(tmp_path):
        for day, exit_code in zip(NIGHTS, (0, 0, 1), strict=True):  # the worklist needs attention
            story.play_day(trust, day)
            run_cli("once", tmp_path, "--now", f"{day}T18:30", code=exit_code)
        worklist = json.loads(run_cli("completions", "worklist", tmp_path, "--json").stdout)
    trust.esr.receive_files(MORNING_AFTER)

    assert_story_has_arrived(trust, worklist)


@pytest.fixture
def stack(tmp_path, rabbitmq_url, monkeypatch):
    """Its clock stands at the third night, so the test asks for each completion file."""
    build_settings = sample.trust
    settings = SETTINGS | {"posts": {"source": "staff-list"}}
    monkeypatch.setattr(sample, "trust", lambda vpd, lms: build_settings(vpd, lms) | settings)
    with running_stack(
        tmp_path, tmp_path / "cluster", LocalRabbitMQ(rabbitmq_url, "given"), [VPD], accounts={"jobs": True}
    ) as running:
        running.start(f"lms-{VPD}")
        yield running


async def deliver_staff_list(stack):
    rows = "".join(f"{29900000 + number},Nurse,29900001\n" for number in (1, 2, 3, 4))
    upload = {"params": {"name": "staff.csv", "origin": "posts"}, "content": f"Employee No,Post,Manager No\n{rows}"}
    columns = {"employee_number": "Employee No", "position": "Post", "manager_employee_number": "Manager No"}
    decision = {"columns": columns, "who": "an operator", "why": "checked"}
    assert await stack.request_json("ingest", f"/v1/trusts/{VPD}/files", "POST", **upload)
    assert await stack.request_json("ingest", f"/v1/trusts/{VPD}/staff-list/columns", "POST", json=decision)

    async def has_manager():
        return any(job["manager"] for job in open_lms(stack.folder, VPD).jobs())

    await stack.wait_until("the managers", has_manager)


async def test_three_nights_as_services(stack):
    trust = Trust(EXAMPLE, stack.folder, VPD)

    async def call_outbound(path, method="GET"):
        return await stack.request_json("outbound", f"/v1/trusts/{VPD}/{path}", method)

    async def lms_has(lines):
        return set(trust.describe_lms()) >= lines

    async def has_counts(subject, counts):
        summary = await call_outbound("outbound/summary")
        return bool(summary) and summary[subject] == counts

    async def exchange_until(day, counts):
        await call_outbound("completion-files", "POST")
        trust.esr.receive_files(day)
        return await has_counts("completions", counts)

    async def esr_is_corrected():
        return await exchange_until(MORNING_AFTER, FINAL_COUNTS) and trust.describe_esr() == IN_ESR

    story.play_day(trust, NIGHTS[0])
    await stack.wait_until("the first training", partial(has_counts, "certification", {"delivered": 4}))
    await stack.wait_until("the last account", partial(lms_has, {"Ash Dummett person5@trust.example TEMP"}))
    await deliver_staff_list(stack)
    story.play_day(trust, NIGHTS[1])
    await stack.wait_until("the leaver", partial(lms_has, {"Orla O'Specimen person4@trust.example suspended"}))
    await stack.wait_until("the completions", partial(exchange_until, NIGHTS[2], {"confirmed": 4}))
    story.play_day(trust, NIGHTS[2])
    await stack.wait_until("the reversed termination", partial(lms_has, WRITTEN_TO_LMS))
    await stack.wait_until("the corrections", esr_is_corrected)

    assert_story_has_arrived(trust, await call_outbound("completion-worklist"))
