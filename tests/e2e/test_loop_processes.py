"""The whole loop as separate processes on RabbitMQ and PostgreSQL."""

import json

import pytest

from esrbridge.local import LocalRabbitMQ
from tests.e2e import story
from tests.e2e.stack import TOKEN, running_stack
from tests.e2e.story_runner import StoryRunner, assert_no_personal_data_in_logs, observe
from tests.support.cli import run_cli_process

VPD = "901"


@pytest.fixture
def stack(tmp_path, rabbitmq_url):
    with running_stack(tmp_path, tmp_path / "cluster", LocalRabbitMQ(rabbitmq_url, "given"), [VPD]) as running:
        yield running


async def test_sample_story_ends_in_the_expected_state(stack):
    await StoryRunner(stack, VPD).run()

    assert await observe(stack, VPD) == story.expected(VPD)
    assert_no_personal_data_in_logs(stack)

    console, token = f"http://127.0.0.1:{stack.ports['console']}", {"ESRBRIDGE_API_TOKEN": TOKEN}
    assert list(json.loads(run_cli_process("status", console, "--json", code=None, env=token).stdout)["trusts"]) == [
        VPD
    ]
    stack.kill("ingest")
    checks = json.loads(run_cli_process("doctor", console, "--json", code=1, env=token).stdout)["trusts"][VPD]
    assert {check["name"]: check["status"] for check in checks} == {"console.services.ingest": "failed", "lms": "ok"}
