"""``esrbridge go-live plan``, ``apply`` and ``rollback`` as users run them, on a folder and on a running service."""

import json
from contextlib import AsyncExitStack
from datetime import date

import openpyxl
import pytest
import typer

from esrbridge.commands import plan as plan_commands
from shared.config import BridgeConfig
from shared.config.console import ConsoleSettings
from tests.e2e import feed, story
from tests.e2e.trusts import open_lms, write_settings
from tests.service.harness import OPERATOR_TOKEN, listening, running, write_operator_token
from tests.support.e2e.commands import run
from tests.support.embedded import keep_database_running
from tests.support.trust_settings import build_trust_config

pytestmark = pytest.mark.usefixtures("reused_database")

VPD = "999"
ORGANISATIONS = {9_000_001: "10", 9_000_002: "11", 9_000_003: "20"}
"""Organisation 11 is beneath 10."""
NOW = ("--now", "2026-03-04T18:30")
WHY = ("--why", "agreed", *NOW)


def make_person(person_id, **columns):
    return feed.person(person_id, date_of_birth=f"198{person_id % 10}-01-01", **columns)


def make_organisation(key, parent=""):
    names = {"organisation_id": key, "organisation_name": f"Ward {key}", "parent_organisation_id": parent}
    return "ORA", names | {"effective_from": "2020-01-01"}


def list_accounts(folder):
    accounts = open_lms(folder, VPD).accounts()
    return {account["idnumber"][-1]: "suspended" if account["suspended"] else "open" for account in accounts}


@pytest.fixture
def folder(tmp_path):
    write_settings(tmp_path, {VPD: {"mode": "plan"}})
    records = [make_organisation("10"), make_organisation("11", "10"), make_organisation("20")]
    records += [make_person(person) for person in ORGANISATIONS]
    records += [feed.assignment(person, organisation_id=key) for person, key in ORGANISATIONS.items()]
    day = date(2026, 3, 3)
    story.put(tmp_path, VPD, feed.name(VPD, day, 1, full=True), feed.feed(VPD, day, 1, records, full=True))
    with keep_database_running(tmp_path):
        yield tmp_path


@pytest.mark.parametrize("way", ["option", "terminal", "task"])
def test_going_live_asks_once_how_long_leavers_are_kept(folder, monkeypatch, way):
    def read_answer():
        issues = json.loads(run("once", folder, "--json", *NOW))["trusts"][VPD]["needs_somebody"]
        days = json.loads(run("people", "retention", folder, "--json", *NOW))["days"]["leavers_days"]
        return "asked" if "retention-unset" in [issue["what"] for issue in issues] else days

    write_settings(folder, {VPD: {"mode": "plan", "retention": {}}})
    run("go-live", "plan", folder, *NOW)
    for stage in ("accounts", "training", "completions"):
        run("go-live", "apply", folder, "--stage", stage, *WHY)
    assert read_answer() is None
    answers = iter(["", "21", "2190"])
    monkeypatch.setattr(plan_commands, "_can_ask", lambda: way == "terminal")
    monkeypatch.setattr(typer, "prompt", lambda _: next(answers))

    status = json.loads(run("go-live", "start", folder, *WHY, *["--leavers-days=2190"] * (way == "option")))

    assert (status["mode"], status["asks_leavers_period"]) == ("live", way == "task")
    assert read_answer() == ("asked" if way == "task" else 2190)
    if way != "task":
        return
    for mistake in ([], ["--leavers-days=21"], ["--leavers-days=2190", "--keep-leavers"]):
        run("people", "set-retention", folder, *WHY, *mistake, code=2)
    run("people", "set-retention", folder, "--keep-leavers", *WHY)
    assert read_answer() is None
    run("people", "set-retention", folder, "--leavers-days=30", *WHY)
    write_settings(folder, {VPD: {"retention": {"leavers_days": 400}}})
    assert read_answer() == 400
    assert "Change 'retention' there" in run("people", "set-retention", folder, "--keep-leavers", *WHY, code=2)
    write_settings(folder, {VPD: {"retention": {}}})
    assert read_answer() == "asked"


def test_first_plan_can_name_a_ward_of_the_file_that_waits(folder):
    assert "2  New accounts" in run("go-live", "plan", folder, "--organisation", "10", *NOW)
    assert "no organisation with this ID" in run("go-live", "plan", folder, "--organisation", "12", *NOW, code=2)


def test_a_ward_is_chosen_by_name_and_the_workbook_names_people_only_on_request(folder):
    def read_new_accounts(*options):
        run("go-live", "plan", folder, "--organisation", " ward  20", "--xlsx", folder / "plan.xlsx", *options, *NOW)
        headings, *rows = openpyxl.load_workbook(folder / "plan.xlsx")["New accounts"].values
        return [(row[headings.index("Ward")], bool(row[headings.index("Name")])) for row in rows]

    assert (read_new_accounts(), read_new_accounts("--reveal")) == ([("Ward 20", False)], [("Ward 20", True)])
    output = run("go-live", "apply", folder, "--stage", "accounts", "--organisation", "Ward 20", *WHY)
    assert (list_accounts(folder), "--stage training --organisation 'Ward 20'" in output) == ({"3": "open"}, True)

    day, twin = date(2026, 3, 4), ("ORA", make_organisation("21")[1] | {"organisation_name": "999 Ward 20"})
    story.put(folder, VPD, feed.name(VPD, day, 2), feed.feed(VPD, day, 2, [twin]))
    assert "Use one of their IDs: 20, 21" in run("go-live", "plan", folder, "--organisation", "Ward 20", *NOW, code=2)


def test_stage_is_applied_for_one_organisation_shown_again_when_stale_widened_and_rolled_back(folder):
    def apply(stage, *options, code=0):
        return run("go-live", "apply", folder, "--stage", stage, *options, *WHY, code=code)

    assert "Plan mode" in run("once", folder, *NOW)  # accounts that wait for a day need no attention
    assert "there is no plan yet" in apply("accounts", code=2)
    output = run("go-live", "plan", folder, "--xlsx", folder / "plan.xlsx", *NOW)
    assert "3  New accounts" in output
    assert "Invented" not in output
    assert openpyxl.load_workbook(folder / "plan.xlsx")["New accounts"].max_row == 4
    assert list_accounts(folder) == {}
    assert "apply the accounts stage for everyone first" in apply("training", code=2)
    assert "no organisation with this ID" in apply("accounts", "--organisation", "12", code=2)

    day = date(2026, 3, 4)
    renamed = [make_person(9_000_003, last_name="Renamed", last_update="2026-03-04")]
    story.put(folder, VPD, feed.name(VPD, day, 2), feed.feed(VPD, day, 2, renamed))
    assert "--stage training --organisation 10" in apply("accounts", "--organisation", "10")
    assert list_accounts(folder) == {"1": "open", "2": "open"}

    stale = json.loads(apply("accounts", "--json", code=1))["plan"]
    assert (stale["state"], stale["changed"]) == ("stale", ["new-account"])
    assert list_accounts(folder) == {"1": "open", "2": "open"}
    assert "Accounts: approved for everyone, done" in apply("accounts", "--plan", stale["number"])
    apply("training")
    assert "next: esrbridge go-live start" in apply("completions")
    assert list_accounts(folder) == dict.fromkeys("123", "open")

    assert "roll back the completions stage first" in run(
        "go-live", "rollback", folder, "--stage", "accounts", *WHY, code=2
    )
    for stage in ("completions", "training", "accounts"):
        assert "next: esrbridge go-live plan" in run("go-live", "rollback", folder, "--stage", stage, *WHY)
    assert list_accounts(folder) == dict.fromkeys("123", "suspended")
    assert "3  Reactivations" in apply("accounts", code=1)
    apply("accounts")
    assert list_accounts(folder) == dict.fromkeys("123", "open")


async def test_commands_wait_for_a_running_service(database, passwords, rabbitmq_url, tmp_path):
    config = BridgeConfig(trusts=(build_trust_config(vpd=VPD, mode="plan"),))
    options = {"database": database, "password": passwords["outbound"], "broker": rabbitmq_url, "files": tmp_path}
    async with AsyncExitStack() as stack:
        service = await stack.enter_async_context(running("outbound", config=config, **options))
        url = (await stack.enter_async_context(listening(service))).url
        settings = ConsoleSettings(services={"outbound": url}, tokens=[write_operator_token(tmp_path)])
        options |= {"password": passwords["console"], "config": config.model_copy(update={"console": settings})}
        console = await stack.enter_async_context(running("console", **options))
        address = await stack.enter_async_context(listening(console, OPERATOR_TOKEN))
        result = json.loads(await address.run("go-live plan", "--trust", VPD, "--json"))
        assert (result["plan"]["state"], result["items"]) == ("ready", [])
        stage = ("--trust", VPD, "--stage", "accounts", "--why", "agreed")
        assert "Accounts: approved for everyone, done" in await address.run("go-live apply", *stage)
        rolled_back = await address.run("go-live rollback", *stage)
        assert all(words in rolled_back for words in ("Accounts: not approved", "Rolled back the accounts stage"))
        assert (await service.client.get(f"/v1/trusts/{VPD}/plans/999/items")).status_code == 404
