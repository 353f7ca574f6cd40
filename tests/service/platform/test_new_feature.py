"""A feature's package and one line in its service's list are all that both runtimes, the status and the tasks need."""

import json

import pytest

from services.console.gateway import list_forwarded_operations
from services.people import features
from shared import catalogue
from shared.config.notifications import NotificationChannel
from tests.samples.headcount import contract
from tests.service.console.web.rig import open_console_rig
from tests.support.cli import run_cli
from tests.support.console.completions import get_page, use_real_services
from tests.support.trust_settings import format_settings

KINDS = ["no-employees", "no-applicants"]


@pytest.fixture(autouse=True)
def _listed(monkeypatch):
    monkeypatch.setattr(features, "FEATURES", (*features.FEATURES, "tests.samples.headcount.feature"))
    catalogue.list_operations.cache_clear()
    yield
    catalogue.list_operations.cache_clear()


@pytest.mark.usefixtures("reused_database")
def test_a_folder_runs_its_step_and_reports_its_issues(tmp_path):
    def read_report(command, now):
        return json.loads(run_cli(command, tmp_path, "--json", "--now", now).stdout)["trusts"]["991"]

    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": "991"}]}))
    report = read_report("once", "2026-03-02T01:00")
    assert [issue["what"] for issue in report["needs_somebody"]] == KINDS
    run_cli("tasks", "set-aside", tmp_path, "no-applicants", "--why", "we have none", "--now", "2026-03-02T01:00")
    status = read_report("status", "2026-03-03T01:00")
    assert [issue["what"] for issue in status["needs_somebody"]] == ["no-employees"]
    assert "headcount" in [step["step"] for step in status["late_steps"]]


async def test_a_service_runs_its_step_and_the_console_lists_its_tasks(serve, module_database, passwords):
    async with serve("people") as people, open_console_rig(module_database, passwords["console"]) as console:
        await people.wait_for_json(
            "/v1/trusts/991/attention", lambda issues: [issue["what"] for issue in issues] == KINDS
        )
        assert (await people.client.get("/v1/trusts/991/headcount")).json() == {}
        use_real_services(console, people=people.client)
        await console.sign_in("operator")
        tasks = await get_page(console, "/trusts/991/tasks")
        last_night = await get_page(console, "/trusts/991/tonight")
    assert ("found no applicants" in tasks, "found no employees" in tasks) == (True, True)
    assert ("found no applicants" in last_night, "found no employees" in last_night) == (True, True)


def test_the_console_offers_its_route_and_a_channel_can_ask_for_its_kinds():
    assert contract.GET_HEADCOUNT in list_forwarded_operations()
    assert NotificationChannel(mail=["team@trust.example"], alerts=["no-employees"]).alerts == (contract.NO_EMPLOYEES,)
    assert set(KINDS) < set(NotificationChannel.model_json_schema()["$defs"]["IssueKind"]["enum"])
