"""The whole loop as separate processes on RabbitMQ and PostgreSQL."""

import asyncio
import json

import httpx2
import pytest

from tests.e2e import story
from tests.e2e.stack import TOKEN, running_stack
from tests.e2e.story_runner import StoryRunner, assert_no_personal_data_in_logs, observe
from tests.service.harness import OPERATOR_TOKEN, bearer
from tests.support.cli import run_cli_process
from tests.support.personal_data import search_tables
from tests.support.waiting import eventually
from tools.servers import LocalRabbitMQ

VPD = "901"


@pytest.fixture
def stack(tmp_path, rabbitmq_url):
    """Each service starts in a new interpreter, as it does when deployed."""
    broker = LocalRabbitMQ(rabbitmq_url, "given")
    with running_stack(tmp_path, tmp_path / "cluster", broker, [VPD], is_forking=False) as running:
        yield running


async def read_from_console(stack, path):
    async with httpx2.AsyncClient(headers=bearer(OPERATOR_TOKEN)) as client:
        return (await client.get(f"http://127.0.0.1:{stack.ports['console']}/v1/trusts/{VPD}/{path}")).text


async def test_sample_story_ends_in_the_expected_state_and_its_leaver_can_be_erased(stack):
    await StoryRunner(stack, VPD).run()

    assert await observe(stack, VPD) == story.expected(VPD)

    await eventually(lambda: read_from_console(stack, "tables/latest/names.csv"), lambda text: "Placeholder" in text)
    values = ["Placeholder", "QQ123456B", "1981-06-22", "29900007"]
    assert await search_tables(stack.database, values)
    command = ("people", "erase", f"http://127.0.0.1:{stack.ports['console']}", "9000007", "--trust", VPD)
    result = await asyncio.to_thread(
        run_cli_process, *command, "--yes", "--why", "a test", env={"ESRBRIDGE_API_TOKEN": OPERATOR_TOKEN}
    )
    assert "Erased on" in result.stdout
    assert await search_tables(stack.database, values) == {}
    assert json.loads(await read_from_console(stack, "feed"))[-1]["type"] == "PersonErased"
    assert_no_personal_data_in_logs(stack)

    console, token = f"http://127.0.0.1:{stack.ports['console']}", {"ESRBRIDGE_API_TOKEN": TOKEN}
    assert list(json.loads(run_cli_process("status", console, "--json", code=None, env=token).stdout)["trusts"]) == [
        VPD
    ]
    stack.kill("ingest")
    checks = json.loads(run_cli_process("doctor", console, "--json", code=1, env=token).stdout)["trusts"][VPD]
    logins = {f"database.{name}": "ok" for name in ("people", "competency", "outbound", "confirmations", "console")}
    without_ingest = {"console.services.ingest": "failed", "database.ingest": "warning"}
    assert {check["name"]: check["status"] for check in checks} == {"lms": "ok"} | logins | without_ingest
