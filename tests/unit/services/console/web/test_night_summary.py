"""The summary of last night's run, built from the services' responses."""

from datetime import date, datetime, timedelta
from typing import Any, get_args, get_type_hints

import pytest

from services.console.issues.acknowledgements import Acknowledgement
from services.console.web import formatting
from services.console.web.pages.overview.night_summary import (
    NightData,
    SummarySection,
    date_in_file_name,
    summarise_night,
    worst_state,
)
from shared.common.clock import LONDON
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.choices import FileStatus
from tests.support.responses import build_model

TODAY = date(2026, 3, 4)


def file(
    name: str = "CS_999_CST_CSC_20260304_00000003.DAT", status: str = "complete", **overrides: Any
) -> dict[str, Any]:
    complete = {"applied": 10} if status in ("complete", "splitting", "split") else {}
    base = {"name": name, "status": status, "received_at": f"{TODAY}T06:00:00+00:00", "code": "", "records": 10}
    return base | {"accounted": complete} | {"adds_up": status == "complete"} | overrides


NOW = datetime(2026, 3, 4, 12, tzinfo=LONDON)


def night_data(**overrides: Any) -> NightData:
    defaults: dict[str, Any] = {
        "files": [file()],
        "nights": [],
        "refused": [],
        "site": {"waits": False, "code": "", "findings": []},
    }
    types = get_type_hints(NightData)
    responses = {name: build_model(types[name], overrides.get(name, default)) for name, default in defaults.items()}
    return NightData(NOW, **overrides | responses)


def sections(**overrides: Any) -> dict[str, SummarySection]:
    return {section.key: section for section in summarise_night(night_data(**overrides))}


def test_successful_night_needs_no_action() -> None:
    assert {section.state for section in sections().values()} == {"good"}
    assert worst_state(summarise_night(night_data())) == "good"


@pytest.mark.parametrize("what", list_kinds())
def test_each_incident_or_task_marks_one_section_and_is_explained(what: IssueKind) -> None:
    issue = Issue("999", what, 2, since=NOW - timedelta(days=1))
    marked = [section for section in sections(issues=[issue]).values() if section.state in ("act", "task")]
    expected = {"incident": ["act"], "task": ["task"], "note": []}[issue.category]
    assert [section.state for section in marked] == expected
    for section in marked:
        assert formatting.capitalise_first(what.meaning) in section.sentence


@pytest.mark.parametrize(
    ("key", "more"),
    [
        ("files", {"files": None}),
        ("accounted", {"files": None}),
        ("sent", {"nights": None}),
        ("installation", {"unread": ["people"]}),
        ("accounts", {"site": None}),
    ],
)
def test_section_without_data_is_red(key: str, more: dict[str, Any]) -> None:
    by_key = sections(**more)
    assert by_key[key].state == "act"
    assert worst_state(list(by_key.values())) == "act"


@pytest.mark.parametrize(
    ("key", "more"),
    [
        ("files", {"files": [file(status="splitting", accounted={"applied": 3, "pending": 7}, adds_up=False)]}),
        ("accounted", {"files": [file(status="splitting", accounted={"applied": 3, "pending": 7}, adds_up=False)]}),
        (
            "files",
            {
                "files": [file(status="held", code="F006")],
                "issues": [Issue("999", IssueKind.FILE_HELD, 1, "F006", NOW - timedelta(minutes=59))],
            },
        ),
        ("sent", {"nights": [{"day": "2026-03-03", "sent": 2, "confirmed": 1, "refused": 0, "open": 1, "overdue": 0}]}),
        (
            "accounts",
            {
                "site": {"waits": True, "code": "LMS_UNAVAILABLE", "findings": []},
                "issues": [Issue("999", IssueKind.LMS_WAITS, 1, "LMS_UNAVAILABLE")],
            },
        ),
        ("letters", {"letters": {"R103": 1}}),
        ("files", {"files": []}),
    ],
)
def test_work_in_progress_is_not_red(key: str, more: dict[str, Any]) -> None:
    assert sections(**more)[key].state == "wait"


def test_self_resolving_issue_turns_red_after_an_hour() -> None:
    held = Issue("999", IssueKind.FILE_HELD, 1, "F006", NOW - timedelta(hours=1))
    assert sections(issues=[held])["files"].state == "act"


def test_a_file_that_waits_for_a_decision_is_red_at_once() -> None:
    assert sections(issues=[Issue("999", IssueKind.FILE_HELD, 1, "F017", NOW)])["files"].state == "act"


def test_rejections_that_were_resent_are_not_shown() -> None:
    nights = [{"day": "2026-03-03", "sent": 2, "confirmed": 1, "refused": 1, "open": 0, "overdue": 0}]
    refused = {"code": "E100", "meaning": "a reason", "number": 1}
    assert sections(nights=nights, refused=[refused | {"standing": 0}])["sent"].state == "good"
    outstanding = sections(nights=nights, refused=[refused | {"standing": 1}])["sent"]
    assert outstanding.state == "wait"
    assert outstanding.notes[0].startswith("1 rejected: E100, a reason. What to do: Ask ESR")
    note, _ = sections(nights=nights, refused=[{"code": "B204", "number": 1, "standing": 1}])["sent"].notes
    assert note.startswith("1 rejected: B204, Competence ID not known in this VPD. What to do: If ESR has the")


def test_resent_completions_count_as_overdue_at_most_once() -> None:
    nights = [
        {"day": f"2026-03-0{day}", "sent": 7, "confirmed": 0, "refused": 0, "open": 7, "overdue": 7} for day in (3, 1)
    ]
    late = sections(nights=nights, issues=[Issue("999", IssueKind.ANSWERS_OVERDUE, 7)])["sent"]
    assert dict(late.facts)["Overdue"] == 7
    assert dict(sections(nights=nights)["sent"].facts)["Overdue"] == 0


@pytest.mark.parametrize(
    ("kind", "key", "page"),
    [
        (IssueKind.ESR_COMPLETIONS, "sent", "approvals"),
        (IssueKind.ESR_WITHDRAWALS, "sent", "approvals"),
        (IssueKind.LMS_COMPLETIONS, "training", "approvals"),
        (IssueKind.DUPLICATES, "people", "duplicates"),
    ],
)
def test_issue_is_in_its_own_section_which_leads_to_its_page(kind, key, page):
    section = sections(issues=[Issue("999", kind, 1)])[key]
    assert (section.state, section.page) == ("task", page)


def test_running_file_shows_its_progress() -> None:
    (progress,) = sections(files=[file(status="splitting", accounted={"applied": 3, "pending": 7})])["files"].running
    assert (progress.done, progress.of) == (3, 10)


def test_files_and_lines_are_those_of_the_last_24_hours_as_in_the_metrics() -> None:
    earlier = file("CS_999_CST_CSC_20260303_00000002.DAT", received_at="2026-03-03T06:00:00+00:00")
    evening = file("completions-20260303T1730.csv", received_at="2026-03-03T17:30:00+00:00")
    by_key = sections(files=[earlier, evening, file(), file(status="held"), file(status="quarantined")])
    assert dict(by_key["files"].facts)["Files in the last 24 hours"] == 4
    assert dict(by_key["accounted"].facts) == {"Lines in the last 24 hours": 30, "Applied": 20}


def test_repairs_are_mentioned_with_or_without_an_issue() -> None:
    assert sections(repairs="140 repaired.")["reconciliation"].notes == ["140 repaired."]
    held = sections(repairs="140 repaired.", issues=[Issue("999", IssueKind.REPAIRS, 3)])["reconciliation"]
    assert (held.state, held.notes) == ("task", ["140 repaired."])


def test_the_day_of_a_file_is_read_from_its_name() -> None:
    assert date_in_file_name("CS_999_CST_CSC_20260304_00000003.DAT") == date(2026, 3, 4)
    assert date_in_file_name("completions-20260303T1730.csv") == date(2026, 3, 3)
    assert date_in_file_name("CS_999_CST_CSC_20261399_00000003.DAT") is None
    assert date_in_file_name("batch-1234.csv") is None


def test_section_links_to_the_page_that_resolves_it() -> None:
    issues = [Issue("999", IssueKind.SUSPENSIONS, 9), Issue("999", IssueKind.MATCHES, 1)]
    assert sections()["sent"].page == "completions"
    assert sections(issues=issues)["accounts"].page == "approvals"
    assert sections(issues=issues[1:])["accounts"].page == "matches"
    assert sections()["accounts"].page == ""


YESTERDAYS = "CS_999_CST_CSC_20260303_00000002.DAT"


@pytest.mark.parametrize("status", get_args(FileStatus))
@pytest.mark.parametrize("name", ["CS_999_CST_CSC_20260304_00000003.DAT", "completions.csv"])
def test_the_night_is_called_whole_only_if_its_newest_file_was_applied(status: str, name: str) -> None:
    by_key = sections(files=[file(name, status, kind="CSC"), file(YESTERDAYS)])
    claims = ("were accepted" in by_key["files"].sentence, "Every line" in by_key["accounted"].sentence)
    assert claims == (status == "complete",) * 2
    assert (by_key["files"].state == "good") is (status == "complete")


def test_a_discarded_file_is_named_and_does_not_count_as_the_latest() -> None:
    section = sections(files=[file(status="discarded", code="F018", kind="CSF"), file(YESTERDAYS)])["files"]
    assert section.sentence == "1 file was not applied. The latest applied is dated 3 March 2026."
    assert section.notes == ["CS_999_CST_CSC_20260304_00000003.DAT was discarded (F018)."]


@pytest.mark.parametrize(
    "failed", [file("notes.txt", "discarded", kind=""), file(status="quarantined", kind="CSC")], ids=["stray", "resent"]
)
def test_a_stray_or_corrected_file_leaves_no_lines_missing(failed: dict[str, Any]) -> None:
    by_key = sections(files=[failed, file()])
    assert (by_key["files"].state, by_key["accounted"].sentence) == ("good", "Every line is accounted for.")


def test_an_acknowledged_issue_is_not_reported_as_ended() -> None:
    late = Acknowledgement("999", IssueKind.STEP_LATE, "", 1, None, "ann", "known", NOW)
    assert sections(acknowledged=[late])["installation"].sentence == f"Acknowledged: {IssueKind.STEP_LATE.meaning}."
