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
from esrbridge.reports.next_steps import COMMAND_BY_ISSUE_KIND, next_step
from esrbridge.reports.text import print_report, print_service_report
from esrbridge.targets.target import Target
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.console import GET_ATTENTION
from shared.contracts.issues import IssueKind
from shared.errors import ConfigurationError

FOLDER = "/srv/esr"
NAME = "CS_951_CST_CSC_20260309_00000006.DAT"
FILE = {"name": NAME, "status": "complete", "code": "", "reason": "", "records": 3, "reasons": {}, "adds_up": True}
QUIET: dict[str, Any] = {
    "name": "Example Hospital",
    "files": [{**FILE, "accounted": {"applied": 1, "unchanged": 1, "dead_lettered": 1}}],
    "late_steps": [], "absent": [], "needs_somebody": [], "dead_letters": {}, "dead_letter_list": [], "findings": [],
    "people": {}, "accounts": {}, "operator": {}, "certifications": {}, "evidence": {}, "completions": {},
    "acknowledged": [],
}  # fmt: skip


def printed(**trusts: dict[str, Any]) -> str:
    """Return the report for these trusts as printed on an 80-column terminal."""
    screen = Console(file=io.StringIO(), width=80, soft_wrap=True)
    told = {vpd.removeprefix("t"): QUIET | trust for vpd, trust in trusts.items()}
    print_report({"trusts": told, "waiting_for": ""}, screen, FOLDER)
    assert isinstance(screen.file, io.StringIO)
    return screen.file.getvalue()


def needing(what: IssueKind, code: str = "") -> dict[str, Any]:
    """Return the report data for a trust with one issue of this kind."""
    return {
        "needs_somebody": [{"what": what, "meaning": what.meaning, "advice": what.advice, "number": 1, "code": code}]
    }


@pytest.mark.parametrize("what", COMMAND_BY_ISSUE_KIND)
def test_the_next_step_is_a_command_that_takes_a_folder_and_a_trust(what: IssueKind) -> None:
    command: Any = get_command(app)
    for word in COMMAND_BY_ISSUE_KIND[what][0].split():
        command = command.commands[word]
    words = next_step(what, "a folder", "951").partition(COMMAND_BY_ISSUE_KIND[what][0])[2]
    with command.make_context("esrbridge", shlex.split(words)) as context:
        assert (context.params["target"], context.params["trust"]) == ("a folder", "951")


def test_names_of_files_are_whole_in_80_columns_so_that_they_can_be_copied() -> None:
    assert NAME in printed(t951={})


def test_under_what_needs_somebody_stands_the_command_that_shows_more() -> None:
    lines = printed(t951=needing(IssueKind.SUSPENSIONS)).splitlines()
    (at,) = [place for place, line in enumerate(lines) if IssueKind.SUSPENSIONS.advice in line]
    assert lines[at + 1] == "    next: esrbridge accounts held /srv/esr --trust 951"


def test_of_running_services_the_next_command_names_the_one_to_ask() -> None:
    screen = Console(file=io.StringIO(), width=80, soft_wrap=True)
    matters = needing(IssueKind.SUSPENSIONS)["needs_somebody"] + needing(IssueKind.DEAD_LETTERS)["needs_somebody"]
    trusts = {
        "951": {"name": "Example Hospital", "needs_somebody": matters, "unread": ["people"]},
        "952": {"name": "Example Clinic", "needs_somebody": [], "unread": []},
    }
    print_service_report({"trusts": trusts}, screen, "https://bridge.example")
    assert isinstance(screen.file, io.StringIO)
    text = screen.file.getvalue()
    assert "    next: esrbridge accounts held OUTBOUND --trust 951\n" in text
    assert "    next: esrbridge dead groups https://bridge.example --trust 951\n" in text
    assert "  people did not respond" in text
    assert text.endswith("Trust 952 Example Clinic\n  Nothing needs attention.\n")


def test_without_a_token_a_service_is_not_asked_and_not_blamed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("ESRBRIDGE_API_TOKEN", raising=False)
    with pytest.raises(ConfigurationError, match="set ESRBRIDGE_API_TOKEN"):
        asyncio.run(Target("https://bridge.example", "951").read(GET_ATTENTION))


def test_what_an_lms_refuses_is_told_in_its_sentence() -> None:
    findings = [{"code": "configuration", "sentence": "it refuses the token ('lms.token_file')"}]
    text = printed(t951=needing(IssueKind.LMS_WAITS, "LMS_MISCONFIGURED") | {"findings": findings})
    assert "configuration: it refuses the token ('lms.token_file')" in text


def test_a_report_on_many_trusts_ends_with_those_that_need_somebody() -> None:
    text = printed(t951={}, t952=needing(IssueKind.FILE_HELD, "F006"), t953={"accounts": {"waiting": 2}})
    assert text.partition("2 trusts need attention.\n")[2].splitlines() == [
        f"  952  {IssueKind.FILE_HELD.meaning}",
        "  953  processing is not finished",
        "    next: esrbridge status /srv/esr --trust 952",
    ]
    assert "need attention" not in printed(t951={})


def test_records_that_are_not_listed_are_counted() -> None:
    letters = [{"id": f"{at:032}", "file": NAME, "line": at, "code": "R102", "reason": "too long"} for at in range(17)]
    text = printed(t951={"dead_letters": {"R102": 17}, "dead_letter_list": letters})
    assert (text.count("  failed record "), "  and 7 more\n" in text) == (10, True)


def test_whoever_names_no_trust_or_an_unknown_one_is_told_which_there_are() -> None:
    config = BridgeConfig(trusts=tuple(TrustConfig(vpd=str(vpd)) for vpd in range(951, 973)))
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
