"""The printed next steps lead from a file that was not applied to the command that deals with it."""

import shlex

import pytest
from typer.main import get_command

from esrbridge.cli import app
from esrbridge.reports.next_steps import format_file_steps
from esrbridge.targets.target import Target
from shared.contracts.attention.issues import IssueKind
from tests.support.cli import run_cli
from tests.support.file_reports import FILE, NAME, printed, with_issue


def make_file(status, **changes):
    return {**FILE, "vpd": "951", "status": status, "code": "F010", "accounted": {}, "sha256": "a" * 64} | changes


def list_commands(text):
    """Parse each suggested command as the command line would."""
    commands = []
    for line in text.splitlines():
        if line.startswith(("    next: ", "    or: ")):
            _, _, group, action, *words = shlex.split(line, comments=True)
            with get_command(app).commands[group].commands[action].make_context(action, words) as context:
                commands.append((action, context.params.get("name"), context.params.get("sha256")))
    return commands


@pytest.mark.parametrize(
    ("status", "kind", "actions"),
    [
        ("quarantined", IssueKind.FILE_QUARANTINED, ["recheck", "discard"]),
        ("refused", IssueKind.FILE_QUARANTINED, ["recheck"]),
        ("held", IssueKind.FILE_HELD, ["discard"]),
    ],
)
def test_the_report_and_the_list_of_files_name_the_way_on(monkeypatch, status, kind, actions):
    files = [make_file(status), make_file("complete", name="other", code="")]

    async def read(*_, **__):
        return files

    monkeypatch.setattr(Target, "read", read)
    listing = run_cli("files", "list", "http://127.0.0.1:1", "--trust", "951").stdout
    report = printed(t951={"files": files, **with_issue(kind, "F010")})

    assert list_commands(listing) == list_commands(report) == [(a, NAME, "") for a in actions]
    assert f"files {actions[0]} /srv/esr {NAME} --trust 951 --why REASON" in report


def test_a_file_that_can_be_approved_leads_to_its_hold():
    file = make_file("held", code="F018")
    (step,) = format_file_steps(file, [file], "/srv/esr", "951")
    assert f"next: esrbridge approvals show /srv/esr file-{NAME} --trust 951" in step


def test_files_with_the_same_odd_name_are_told_apart():
    files = [make_file("refused", name="my file.DAT", sha256=letter * 64) for letter in "ab"]

    report = printed(t951={"files": files, **with_issue(IssueKind.FILE_QUARANTINED, "F010")})

    assert list_commands(report) == [("recheck", "my file.DAT", letter * 12) for letter in "ab"]


@pytest.mark.parametrize(("status", "code"), [("held", "F006"), ("held", "F008"), ("refused", "F015")])
def test_a_gap_is_closed_by_a_full_file_and_never_by_a_discard(status, code):
    file = make_file(status, code=code)
    steps = "\n".join(format_file_steps(file, [file], "/srv/esr", "951"))
    assert ("files request" in steps, "discard" in steps, "recheck" in steps) == (True, False, False)


@pytest.mark.parametrize(("code", "has_steps"), [("F025", False), ("L010", True)])
def test_a_file_that_esr_has_sent_again_needs_no_step(code, has_steps):
    files = [make_file(status, code=code) for status in ("quarantined", "complete")]
    assert bool(list(format_file_steps(files[0], files, "/srv/esr", "951"))) == has_steps


def test_a_name_that_begins_with_a_dash_is_not_taken_for_an_option():
    file = make_file("held", name="-list.csv")
    assert list_commands("\n".join(format_file_steps(file, [file], "demo", "951"))) == [("discard", "-list.csv", "")]
