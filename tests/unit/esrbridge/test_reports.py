"""Terminal reports show complete file names, what is wrong, and the next command to run."""

import asyncio
import io
import shlex
from typing import Any

import pytest
from rich.console import Console
from typer.main import get_command

from esrbridge.cli import app
from esrbridge.folder import select_single_vpd, select_trusts
from esrbridge.reports.next_steps import find_task_step, next_step
from esrbridge.reports.screen import Screen
from esrbridge.reports.text import print_service_report
from esrbridge.settings.variables import read_variable
from esrbridge.targets.target import Target
from shared.config import BridgeConfig
from shared.contracts.administration.console import GET_ATTENTION
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import IssueKind, list_alarms
from shared.errors import ConfigurationError
from tests.support.file_reports import FILE, NAME, printed, with_issue
from tests.support.trust_settings import build_trust_config

SERVED = {"is_served": True, "outcomes": [], "acknowledged": []}


@pytest.mark.parametrize(("is_served", "alarms"), [(True, 0), (False, 1)])
def test_a_task_changes_the_exit_code_only_where_there_is_no_list_of_tasks(is_served, alarms) -> None:
    assert len(list_alarms(with_issue(IssueKind.SETTINGS) | {"is_served": is_served})) == alarms


@pytest.mark.parametrize("what", [kind for kind in list_kinds() if kind.declaration.command])
def test_the_next_step_is_a_command_that_takes_a_folder_and_a_trust(what: IssueKind) -> None:
    assert what.declaration.command
    command: Any = get_command(app)
    for word in what.declaration.command.words.split():
        command = command.commands[word]
    words = next_step(what, "a folder", "951").partition(what.declaration.command.words)[2]
    with command.make_context("esrbridge", shlex.split(words)) as context:
        assert (context.params["target"], context.params["trust"]) == ("a folder", "951")


def test_file_names_are_not_wrapped_at_80_columns() -> None:
    assert NAME in printed(t951={})


def test_each_issue_is_followed_by_the_next_command() -> None:
    lines = printed(t951=with_issue(IssueKind.SUSPENSIONS)).splitlines()
    (position,) = [index for index, line in enumerate(lines) if IssueKind.SUSPENSIONS.advice in line]
    assert lines[position + 1] == "    next: esrbridge approvals list /srv/esr --trust 951"


def test_next_command_uses_the_consoles_address() -> None:
    screen = Screen(file=io.StringIO(), width=80)
    issues = with_issue(IssueKind.SUSPENSIONS)["needs_somebody"] + with_issue(IssueKind.DEAD_LETTERS)["needs_somebody"]
    trusts = {
        "951": SERVED | {"name": "Example Hospital", "needs_somebody": issues, "unread": ["people"]},
        "952": SERVED | {"name": "Example Clinic", "needs_somebody": [], "unread": []},
    }
    print_service_report({"trusts": trusts}, screen, "https://bridge.example")
    assert isinstance(screen.file, io.StringIO)
    text = screen.file.getvalue()
    assert "    next: esrbridge approvals list https://bridge.example --trust 951\n" in text
    assert "    next: esrbridge dead groups https://bridge.example --trust 951\n" in text
    assert "  people did not respond" in text
    assert text.endswith("Trust 952 Example Clinic\n  Nothing needs attention.\n")


def test_missing_token_is_a_configuration_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("ESRBRIDGE_API_TOKEN", raising=False)
    with pytest.raises(ConfigurationError, match="set ESRBRIDGE_API_TOKEN"):
        asyncio.run(Target("https://bridge.example", "951").read(GET_ATTENTION))


@pytest.mark.parametrize(("variable", "sent"), [(None, "the-shared-one"), ("my-own", "my-own")])
def test_in_a_container_the_token_defaults_to_the_services_own(tmp_path, variable, sent) -> None:
    (tmp_path / "esrbridge_api_token").write_text("the-shared-one\n")
    environment = {"ESRBRIDGE_SECRETS_DIR": str(tmp_path)} | ({"ESRBRIDGE_API_TOKEN": variable} if variable else {})
    assert read_variable(environment, "ESRBRIDGE_API_TOKEN") == sent


def test_lms_findings_are_printed_with_their_messages() -> None:
    findings = [{"code": "configuration", "sentence": "it refuses the token ('lms.token_file')"}]
    text = printed(t951=with_issue(IssueKind.LMS_WAITS, "LMS_MISCONFIGURED") | {"findings": findings})
    assert "configuration: it refuses the token ('lms.token_file')" in text


def test_report_ends_with_the_trusts_that_need_attention() -> None:
    unfinished = {"files": [FILE | {"status": "splitting", "accounted": {}}]}
    text = printed(t951={}, t952=with_issue(IssueKind.FILE_HELD, "F006"), t953=unfinished)
    assert text.partition("2 trusts need attention.\n")[2].splitlines() == [
        f"  952  {IssueKind.FILE_HELD.meaning}",
        "  953  processing is not finished",
        *(f"  {vpd}  There are no open tasks." for vpd in (951, 952, 953)),
        "    next: esrbridge status /srv/esr --trust 952",
    ]
    assert "need attention" not in printed(t951={})


def test_records_that_are_not_listed_are_counted() -> None:
    letters = [
        {"id": f"{line:032}", "file": NAME, "line": line, "code": "R102", "reason": "too long"} for line in range(17)
    ]
    text = printed(t951={"dead_letters": {"R102": 17}, "dead_letter_list": letters})
    assert (text.count("  failed record "), "  and 7 more\n" in text) == (10, True)


def test_missing_or_unknown_trust_lists_the_configured_ones() -> None:
    config = BridgeConfig(trusts=tuple(build_trust_config(vpd=str(vpd)) for vpd in range(951, 973)))
    assert select_single_vpd(config, "960") == "960"
    assert len(select_trusts(config, "")) == 22
    with pytest.raises(
        ConfigurationError, match=r"use --trust to choose a trust from bridge\.yaml: 951, 952, .*, 970 and 2 more$"
    ):
        select_single_vpd(config, "")
    with pytest.raises(
        ConfigurationError, match=r"trust 999 not found in bridge\.yaml\. Configured trusts: 951, 952, "
    ):
        select_trusts(config, "999")


def test_states_are_in_a_users_words_and_a_trusts_name_is_not_markup() -> None:
    text = printed(t951={"name": "[/red] St :smile:", "certifications": {"wanted": 40}, "people": {"leaver": 2}})
    assert all(words in text for words in ("Trust 951 [/red] St :smile:", "40 waiting to be written", "2 leavers"))


def test_finished_polls_of_the_lms_share_a_line() -> None:
    poll = {**FILE, "kind": "completions", "accounted": {"applied": 3}, "faults": [], "warned_records": 0}
    polls = [{**poll, "name": f"api-totara-{number:032x}.csv"} for number in range(3)]
    polls[2] |= {"status": "quarantined", "code": "L001", "accounted": {}}
    text = printed(t951={"files": polls})
    assert "LMS completions (2 batches) complete 6 6 applied" in " ".join(text.split())
    assert [poll["name"] in text for poll in polls] == [False, False, True]


def test_status_of_the_services_shows_an_outcome_that_has_no_figures_yet() -> None:
    outcome = {"outcome": "starters-ready", "verified": False, "text": "Starters: not verified"}
    trust = SERVED | {"name": "New", "outcomes": [outcome], "needs_somebody": [], "unread": []}
    screen = Console(record=True)
    print_service_report({"trusts": {"999": trust}}, screen, "https://bridge.example")
    assert "Starters: not verified" in screen.export_text()


@pytest.mark.parametrize(
    ("task", "step"),
    [
        ({"what": "file-held", "hold": "file-a b.csv"}, "esrbridge approvals show here 'file-a b.csv'"),
        ({"what": "completions", "person_id": "7"}, "esrbridge people explain here id:7"),
        ({"what": "completions", "items": [{"person_id": "8"}]}, "esrbridge people explain here id:8"),
        ({"what": "completions"}, ""),
        ({"what": "dead-letters", "page": "dead-letters/ab12"}, "esrbridge dead show here ab12"),
        ({"what": "duplicates", "person_id": "7"}, "esrbridge people duplicates here"),
    ],
)
def test_a_task_leads_to_its_own_hold_or_person_and_never_back_to_the_list(task, step) -> None:
    assert find_task_step({"hold": "", "page": ""} | task, "here", "") == step
