"""Running services with two trusts, each on a profile of its own."""

import asyncio
from functools import partial

import pytest

from tests.dialects import misreading, story
from tests.dialects.example import (
    FINAL_COUNTS,
    IN_ESR,
    MORNING_AFTER,
    NIGHTS,
    SETTINGS,
    VPD,
    WRITTEN_TO_LMS,
    assert_story_has_arrived,
)
from tests.dialects.known import EXAMPLE
from tests.dialects.misreading import RIGHT_LMS, describe_lms, swap_day_and_month, write_file, write_profile
from tests.dialects.trust import Trust
from tests.e2e.stack import running_stack
from tests.e2e.trusts import open_lms
from tests.service.harness import OPERATOR, OPERATOR_TOKEN
from tools.servers import LocalRabbitMQ

MISREAD_VPD = "902"
OWN_SETTINGS = {
    VPD: SETTINGS | {"posts": {"source": "staff-list"}, "accounts": {"jobs": True}},
    MISREAD_VPD: {"profile": "esr.yaml"},
}
REASON = {"who": OPERATOR, "why": "the profile was wrong"}


@pytest.fixture(scope="module")
def stack(tmp_path_factory, purged_vhost):
    folder, broker = tmp_path_factory.mktemp("stack"), LocalRabbitMQ(purged_vhost, "given")
    write_profile(folder / "esr.yaml", swap_day_and_month)
    with running_stack(folder, folder / "cluster", broker, list(OWN_SETTINGS), own_settings=OWN_SETTINGS) as running:
        for vpd in OWN_SETTINGS:
            running.start(f"lms-{vpd}")
        yield running


async def decide(stack, path, body):
    """The shared token decides nothing, so an operator's request goes through the console."""
    url = f"http://127.0.0.1:{stack.ports['console']}{path}"
    headers = {"Authorization": f"Bearer {OPERATOR_TOKEN}"}
    response = await asyncio.to_thread(stack.client.post, url, json=body, headers=headers)
    assert response.is_success, response.text


async def deliver_staff_list(stack):
    rows = "".join(f"{29900000 + number},Nurse,29900001\n" for number in (1, 2, 3, 4))
    upload = {"params": {"name": "staff.csv", "origin": "posts"}, "content": f"Employee No,Post,Manager No\n{rows}"}
    columns = {"employee_number": "Employee No", "position": "Post", "manager_employee_number": "Manager No"}
    decision = {"columns": columns, "who": OPERATOR, "why": "checked"}
    assert await stack.request_json("ingest", f"/v1/trusts/{VPD}/files", "POST", **upload)
    await decide(stack, f"/v1/trusts/{VPD}/staff-list/columns", decision)

    async def has_manager():
        return any(job["manager"] for job in open_lms(stack.folder, VPD).jobs())

    await stack.wait_until("the managers", has_manager)


async def test_three_nights_of_the_example(stack):
    """The clock stands at the third night, so the test asks for each completion file."""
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


async def test_running_services_notice_a_corrected_profile(stack):
    async def has_misread_training():
        return "9001 FIRE 2025-12-01 2027-12-01 current" in describe_lms(stack.folder, MISREAD_VPD)

    async def has_correction():
        return (await stack.request_json("ingest", f"/v1/trusts/{MISREAD_VPD}/rereading"))["correction"]

    async def is_corrected():
        return describe_lms(stack.folder, MISREAD_VPD) == RIGHT_LMS

    write_file(stack.folder, MISREAD_VPD, 0, misreading.FULL)
    write_file(
        stack.folder, MISREAD_VPD, 1, [*misreading.CHANGES[0][:2], misreading.CHANGES[0][-1], misreading.CHANGES[1][1]]
    )
    await stack.wait_until("the misread training", has_misread_training)
    write_profile(stack.folder / "esr.yaml")
    await stack.wait_until("the correction", has_correction)
    path = f"/v1/trusts/{MISREAD_VPD}/approvals/file-{await has_correction()}"
    checksum = (await stack.request_json("ingest", path))["checksum"]
    await decide(stack, f"{path}/approve", REASON | {"checksum": checksum})
    await stack.wait_until("the right training", is_corrected)
