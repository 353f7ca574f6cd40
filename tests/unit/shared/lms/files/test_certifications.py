"""Parsing rows of a certification report, and validating the profiles of such reports."""

from dataclasses import replace
from pathlib import Path

import pytest

from shared.errors import ConfigurationError
from shared.lms.files import LmsProfile, load_lms_profile, read_completions, validate_lms_file
from shared.lms.files.reading import CertificationRowParser

REPORT = load_lms_profile("totara-certification-report")
HISTORY = load_lms_profile("totara-certification-history")
BASE_ROW = {"user_idnumber": "999-9000001", "certification_idnumber": "FIRE"}
COMPLETED_AT = "3 Mar 2026 at 14:05"


def parse_row(profile: LmsProfile = REPORT, **values: str) -> tuple[dict[str, str], list[tuple[str, str]]]:
    fields, errors = CertificationRowParser(profile, "999").parse(BASE_ROW | values)
    return fields, [(error.code, error.field) for error in errors]


def status(**values: str) -> str:
    fields, errors = parse_row(REPORT, **values)
    assert errors == []
    return fields["status"]


def write_file(folder: Path, text: str, name: str = "report.csv") -> Path:
    path = folder / name
    path.write_text(text, encoding="utf-8")
    return path


def test_certified_row_has_all_fields_of_the_report() -> None:
    fields, errors = parse_row(
        status="Certified", completed_at=COMPLETED_AT, expires_on="3 Mar 2028", window_opens_on="03/12/2027", renewal=""
    )
    assert errors == []
    assert fields == BASE_ROW | {
        "status": "certified",
        "completed_at": "2026-03-03T14:05:00",
        "expires_on": "2028-03-03",
        "window_opens_on": "2027-12-03",
        "method": "e-Learning",
    }


def test_row_without_a_completion_has_a_status_but_no_date() -> None:
    for label in ("Assigned", "In progress", "not certified"):
        assert parse_row(status=label) == (BASE_ROW | {"status": "assigned", "method": "e-Learning"}, [])
    assert parse_row(status="Expired")[0]["status"] == "expired"


@pytest.mark.parametrize(
    ("said", "renewal", "dated", "told"),
    [
        ("Certified", "Not due for renewal", True, "certified"),
        ("Certified", "Due for renewal", True, "window-open"),
        ("In progress", "Due for renewal", True, "window-open"),
        ("In progress", "Renewal expired", False, "expired"),
        ("Expired", "Renewal expired", False, "expired"),
        ("In progress", "Not due for renewal", False, "assigned"),
        ("In progress", "", True, "window-open"),
        ("WINDOW OPEN", "", True, "window-open"),
        ("Certified, before window opens", "", True, "certified"),
        ("Certified, window is open", "", True, "window-open"),
        ("", "Renewal expired", False, "expired"),
        ("", "", True, "certified"),
        ("Certified (prior to unassigned from certification)", "Not due for renewal", True, "certified"),
        ("Expired (prior to unassigned from certification)", "", False, "expired"),
        ("Not certified (prior to unassigned from certification)", "", False, "assigned"),
    ],
)
def test_a_state_follows_from_status_renewal_and_date(said: str, renewal: str, dated: bool, told: str) -> None:
    assert status(status=said, renewal=renewal, completed_at=COMPLETED_AT if dated else "") == told


@pytest.mark.parametrize(
    ("said", "told"),
    [("3 Sept 2026", "2026-09-03"), ("3 June 2026 at 14:05", "2026-06-03"), ("3 Sep 2026", "2026-09-03")],
)
def test_months_may_be_abbreviated_as_in_british_english(said: str, told: str) -> None:
    assert parse_row(status="Certified", completed_at=said)[0]["completed_at"][:10] == told


def test_report_without_a_status_yields_only_completions(tmp_path: Path) -> None:
    heading = "User ID Number,Certification ID Number,Completion Date,Expiry Date\n"
    text = heading + "999-9000001,FIRE,3 Mar 2026,\n999-9000002,FIRE,,\n"
    done, open_ = read_completions(write_file(tmp_path, text), REPORT, "999")
    assert (done.fields["status"], done.ignored, done.faults) == ("certified", False, ())
    assert (open_.fields["user_idnumber"], open_.ignored, open_.faults) == ("999-9000002", True, ())


def test_a_status_that_the_profile_does_not_name_is_l107() -> None:
    assert parse_row(status="Certifié", completed_at=COMPLETED_AT)[1] == [("L107", "status")]


@pytest.mark.parametrize("said", ["Certified", "Window open"])
def test_certified_row_requires_a_date(said: str) -> None:
    assert parse_row(status=said)[1] == [("L101", "completed_at")]
    assert parse_row(status=said, completed_at="soon")[1] == [("L103", "completed_at")]


def test_wrong_trust_and_missing_certification_are_reported_together() -> None:
    assert parse_row(user_idnumber="998-1", certification_idnumber="", status="Expired")[1] == [
        ("L102", "user_idnumber"),
        ("L101", "certification_idnumber"),
    ]


def test_every_row_of_the_history_is_history_and_has_a_date() -> None:
    assert parse_row(HISTORY, completed_at=COMPLETED_AT)[0]["status"] == "history"
    assert parse_row(HISTORY)[1] == [("L101", "completed_at")]


def test_only_the_current_status_report_is_a_snapshot() -> None:
    assert REPORT.is_snapshot
    assert not HISTORY.is_snapshot
    assert not load_lms_profile("esrbridge-completions").is_snapshot


def test_times_are_those_of_the_profile_s_zone(tmp_path: Path) -> None:
    assert parse_row(status="Certified", completed_at="3 Jun 2026 at 00:00")[0]["completed_at"] == "2026-06-03T00:00:00"
    assert REPORT.zone.key == "Europe/London"


def test_validation_counts_certifications(tmp_path: Path) -> None:
    heading = "User ID Number,Certification ID Number,Status,Completion Date,Expiry Date\n"
    result = validate_lms_file(
        write_file(tmp_path, f"{heading}999-1,FIRE,Expired,,\n999-1,BLS,Lost,,\n"), REPORT, vpd="999"
    )
    assert (dict(result.records_by_type), result.faulty_records) == ({"certification": 2}, 1)
    assert dict(result.fault_counts) == {"L107": 1}


VALID_PROFILE = """
lms_profile: ours
profile_version: "1"
subject: certifications
file: {}
times: {}
columns:
  user_idnumber: {header: User, needed: value}
  certification_idnumber: {header: Certification, needed: value}
  status: {header: Status}
  completed_at: {header: Completed}
statuses:
  certified: [Fait]
"""


def test_profile_can_define_custom_status_words(tmp_path: Path) -> None:
    ours = load_lms_profile(write_file(tmp_path, VALID_PROFILE, "ours.yaml"))
    assert parse_row(ours, status="FAIT", completed_at="2026-03-03")[0]["status"] == "certified"
    assert parse_row(replace(ours, person="person_id"), user_idnumber="7", status="fait", completed_at="2026-03-03")[0][
        "user_idnumber"
    ] == "999-7"  # fmt: skip


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        ("certified: [Fait]", "certified: [Fait]\n  expired: [fait]", "more than one status"),
        ("certified: [Fait]", "done: [Fait]", "unknown setting done"),
        ("{header: Status}", "{fixed: done}", "a fixed status must be one of"),
        ("subject: certifications", "subject: completions", "unknown setting"),
    ],
)
def test_mistake_in_a_report_profile_is_reported(tmp_path: Path, old: str, new: str, said: str) -> None:
    with pytest.raises(ConfigurationError, match=said):
        load_lms_profile(write_file(tmp_path, VALID_PROFILE.replace(old, new), "ours.yaml"))


def test_statuses_are_allowed_only_for_certifications(tmp_path: Path) -> None:
    text = VALID_PROFILE.replace("subject: certifications", "subject: non_staff")
    columns = text.index("columns:")
    text = f"{text[:columns]}columns:\n  reference: {{header: R, needed: value}}\nstatuses: {{certified: [Fait]}}\n"
    with pytest.raises(ConfigurationError, match="can only be used for certifications"):
        load_lms_profile(write_file(tmp_path, text, "ours.yaml"))
