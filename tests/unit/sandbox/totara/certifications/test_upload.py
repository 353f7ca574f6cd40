"""The sandbox's completion upload: refusals, row results, the action matrix, repeats, evidence, and the data loss."""

from datetime import datetime
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from sandbox.totara.certifications.upload_file import RefusedFileError, UploadSettings
from sandbox.totara.site import SandboxTotara

LONDON = ZoneInfo("Europe/London")
HEADER = "username,certificationshortname,certificationidnumber,completiondate,duedate"
CERTIFY = UploadSettings(action=1)


def seconds(text: str) -> int:
    return int(datetime.fromisoformat(text).replace(tzinfo=LONDON).timestamp())


def format_time(timestamp: int) -> str:
    return (
        datetime.fromtimestamp(timestamp, LONDON).strftime("%Y-%m-%d %H:%M").removesuffix(" 00:00") if timestamp else ""
    )


class Clock:
    seconds = seconds("2026-11-22 10:00")

    def __call__(self) -> float:
        return self.seconds


class UploadRig:
    """A site with learners ``amy`` and ``bob``, and an administrator who uploads files."""

    def __init__(self, folder: Path) -> None:
        self.clock = Clock()
        self.site = SandboxTotara(folder / "totara.sqlite", clock=self.clock)
        for name in ("amy", "bob"):
            self.site.add_user(username=name, idnumber=f"999-{name}")
        self.site.add_certification("FIRE", "completion", shortname="Fire Safety")
        self.site.add_certification("LIFE", "expiry")

    def set_time(self, text: str) -> None:
        self.clock.seconds = seconds(text)

    def upload(self, *rows: str, settings: UploadSettings = CERTIFY) -> list[str]:
        """Upload a file two seconds later, run its task, and return the rows' errors."""
        self.clock.seconds += 2
        count = self.site.upload_completions("\n".join([HEADER, *rows, ""]).encode(), settings=settings)
        self.site.run_adhoc()
        return [row["importerrormsg"] for row in self.site.imports()[-count:]] if count else []

    def upload_one(
        self, day: str, action: int = 1, due: str = "", *, user: str = "amy", certification: str = "FIRE"
    ) -> None:
        assert self.upload(f"{user},,{certification},{day},{due}", settings=UploadSettings(action=action)) == [""]

    def current(self, user: str = "amy") -> tuple[str, str, str]:
        """Return state, completion and expiry of a person's only certification."""
        (row,) = [row for row in self.site.completions() if row["username"] == user]
        return row["state"], format_time(row["completed"]), format_time(row["expires"])

    def record(self, user: str = "amy") -> dict[str, Any]:
        (row,) = [row for row in self.site.completions() if row["username"] == user]
        return row

    def history(self, user: str = "amy") -> list[tuple[str, str]]:
        rows = [row for row in self.site.history() if row["username"] == user]
        return sorted((format_time(row["completed"]), format_time(row["expires"])) for row in rows)


@pytest.fixture
def upload_rig(tmp_path: Path) -> UploadRig:
    return UploadRig(tmp_path)


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("", "The CSV file is empty"),
        ("username,certificationshortname,certificationidnumber,completiondate", "Missing required column 'duedate'"),
        (f"{HEADER},extra", "Unknown column 'extra'"),
        (HEADER.replace("username", "Username"), "Unknown column 'Username'\nMissing required column 'username'"),
        (f"{HEADER}\namy,,FIRE,2026-06-01", "Invalid CSV file format - number of columns is not constant!"),
    ],
)
def test_malformed_file_is_rejected_entirely(upload_rig: UploadRig, content: str, message: str) -> None:
    with pytest.raises(RefusedFileError) as refused:
        upload_rig.site.upload_completions(content.encode())
    assert str(refused.value) == message
    assert upload_rig.site.imports() == []


@pytest.mark.parametrize(
    "content",
    [
        f"\ufeff{HEADER}\r\namy,,FIRE,2026-06-01,\r\n",
        f'{HEADER}\n"amy","","FIRE","2026-06-01",""\n',
        "completiondate,duedate,username,certificationidnumber,certificationshortname\n2026-06-01,,amy,FIRE,\n",
        f" {HEADER}\n\namy,,FIRE,2026-06-01,\n",
    ],
)
def test_bom_line_ends_quotes_order_and_blank_lines_do_not_matter(upload_rig: UploadRig, content: str) -> None:
    assert upload_rig.site.upload_completions(content.encode(), settings=CERTIFY) == 1
    upload_rig.site.run_adhoc()
    assert upload_rig.current() == ("certified", "2026-06-01", "2027-06-01")


def test_a_header_alone_is_a_success_of_no_rows(upload_rig: UploadRig) -> None:
    assert upload_rig.upload() == []
    assert upload_rig.site.events("alert")[-1]["text"].endswith("successfully completed")


@pytest.mark.parametrize(
    ("row", "error"),
    [
        ("amy,,FIRE,2026-06-01,", ""),
        ("amy,Fire Safety,,2026-06-01,", ""),
        ("amy,Fire Safety,FIRE,2026-06-01,", ""),
        ("amy,, FIRE ,2026-06-01,", ""),
        ("amy,Other,FIRE,2026-06-01,", "nomatchingcertification;"),
        ("amy,Fire Safety,OTHER,2026-06-01,", "nomatchingcertification;"),
        ("amy,,fire,2026-06-01,", "nomatchingcertification;"),
        ("Amy,,FIRE,2026-06-01,", "usernamenotfound;"),
        ("amy ,,FIRE,2026-06-01,", "usernamenotfound;"),
        ("zoe,,FIRE,2026-06-01,", "usernamenotfound;"),
        (",,FIRE,2026-06-01,", "blankusername;"),
        ("amy,,FIRE,,", "blankcompletiondate;"),
        ("amy,,,2026-06-01,", "certificationblankrefs;nomatchingcertification;"),
        ("amy,,FIRE,2026-13-01,", "invalidcompletiondate;"),
        ("amy,,FIRE,2026-06-31,", "invalidcompletiondate;"),
        ("amy,,FIRE,26-06-07,", "invalidcompletiondate;"),
        ("amy,,FIRE,09/06/2026,", "invalidcompletiondate;"),
        ("amy,,FIRE,20260611,", "invalidcompletiondate;"),
        ("amy,,FIRE,2026-6-8,", ""),
        ("amy,,FIRE,2027-12-31,", ""),
        ("amy,,FIRE,2026-06-01,garbage", ""),
        ("amy,,FIRE,2026-06-01 ,", "fieldtoolarge_completiondate;"),
        (f"{'a' * 101},,FIRE,2026-06-01,", "fieldtoolarge_username;"),
        (f"amy,,{'F' * 101},2026-06-01,", "fieldtoolarge_certificationidnumber;"),
    ],
)
def test_each_row_gets_its_own_result(upload_rig: UploadRig, row: str, error: str) -> None:
    assert upload_rig.upload(row) == [error]
    stored = upload_rig.site.imports()[0]
    assert (stored["processed"], bool(stored["importerror"]), stored["timeupdated"] > 0) == (1, bool(error), not error)


@pytest.mark.parametrize(
    ("date_format", "text", "day"),
    [
        ("d/m/Y", "1/2/2026", "2026-02-01"),
        ("d/m/Y", "2026-03-01", ""),
        ("d/m/Y", "03/13/2026", ""),
        ("d/m/y", "05/04/26", "2026-04-05"),
        ("d/m/y", "05/04/99", "1999-04-05"),
        ("d/m/y", "05/04/2026", ""),
        ("m.d.Y", "03.13.2026", "2026-03-13"),
    ],
)
def test_dates_are_read_in_the_format_of_the_form(upload_rig: UploadRig, date_format: str, text: str, day: str) -> None:
    error = upload_rig.upload(f"amy,,FIRE,{text},", settings=UploadSettings(action=1, date_format=date_format))
    assert error == ["" if day else "invalidcompletiondate;"]
    if day:
        assert upload_rig.current()[1] == day


def test_an_impossible_due_date_rolls_over(upload_rig: UploadRig) -> None:
    upload_rig.upload_one("2026-02-20", due="2026-02-31", certification="LIFE")
    assert upload_rig.current() == ("certified", "2026-02-20", "2027-03-03")


def test_a_deleted_user_is_not_found_and_a_suspended_one_is_assigned_and_certified(upload_rig: UploadRig) -> None:
    upload_rig.site.edit_user("bob", deleted=1)
    assert upload_rig.upload("bob,,FIRE,2026-06-01,") == ["usernamenotfound;"]
    upload_rig.site.edit_user("amy", suspended=1)
    upload_rig.upload_one("2026-06-01")
    assert upload_rig.current()[0] == "certified"
    assert [entry["name"] for entry in upload_rig.site.events()][:2] == ["alert", "program_assigned"]


def test_one_idnumber_beside_two_short_names_fails_in_all_rows(upload_rig: UploadRig) -> None:
    rows = ("amy,Fire Safety,FIRE,2026-06-01,", "bob,Other,FIRE,2026-06-01,", "amy,,LIFE,2026-06-01,")
    assert upload_rig.upload(*rows) == ["duplicateidnumber;", "duplicateidnumber;", ""]


def test_the_same_person_certification_and_date_twice_counts_once(upload_rig: UploadRig) -> None:
    assert upload_rig.upload("amy,,FIRE,2026-06-01,", "amy,Fire Safety,,2026-06-01,") == ["", "errorskippedduplicate;"]


def test_saving_to_history_assigns_and_certifies_nobody(upload_rig: UploadRig) -> None:
    upload_rig.upload_one("2026-06-01", action=0)
    assert upload_rig.current() == ("assigned", "", "")
    assert upload_rig.history() == [("2026-06-01", "2027-06-01")]


def test_form_settings_persist_and_default_to_saving_to_history(upload_rig: UploadRig) -> None:
    upload_rig.site.upload_completions(f"{HEADER}\namy,,FIRE,2026-06-01,".encode())
    upload_rig.site.run_adhoc()
    assert upload_rig.current()[0] == "assigned"
    upload_rig.upload_one("2026-07-01", action=1)
    upload_rig.clock.seconds += 2
    upload_rig.site.upload_completions(f"{HEADER}\namy,,FIRE,2026-08-01,".encode())
    upload_rig.site.run_adhoc()
    assert upload_rig.current()[1] == "2026-08-01"


STATES = {"assigned": "", "certified": "2025-07-01", "window open": "2026-05-15", "expired": "2026-07-01"}


@pytest.mark.parametrize(
    ("state", "action", "effects"),
    [
        ("assigned", 0, "HHH"), ("assigned", 1, "CCC"), ("assigned", 2, "CCC"),
        ("certified", 0, "HHH"), ("certified", 1, "HHA"), ("certified", 2, "HHH"),
        ("window open", 0, "HRH"), ("window open", 1, "HRC"), ("window open", 2, "HRH"),
        ("expired", 0, "HRH"), ("expired", 1, "CCC"), ("expired", 2, "CCC"),
    ],
)  # fmt: skip
@pytest.mark.parametrize("cell", [0, 1, 2])
def test_the_action_matrix_holds_in_every_cell(
    upload_rig: UploadRig, state: str, action: int, effects: str, cell: int
) -> None:
    upload_rig.set_time("2025-06-01 12:00")
    if state == "assigned":
        upload_rig.site.assign("amy", "FIRE")
    else:
        upload_rig.upload_one("2025-06-01")
        upload_rig.set_time(STATES[state])
        upload_rig.site.cron()
    before, old, ids = upload_rig.current(), upload_rig.history(), {row["id"] for row in upload_rig.site.history()}
    assert before[0] == state
    day = ("2025-05-01", "2025-06-01", "2025-08-01")[cell]
    upload_rig.upload_one(day, action)
    effect = effects[cell]
    if effect in "CA":
        assert upload_rig.current()[:2] == ("certified", day)
        assert upload_rig.history() == (sorted([*old, before[1:]]) if effect == "A" else old)
    else:
        assert upload_rig.current() == before
        assert len(upload_rig.history()) == len(old) + (effect == "H")
        assert effect == "H" or not ids & {row["id"] for row in upload_rig.site.history()}


def test_certifying_creates_a_new_record_with_the_upload_time(upload_rig: UploadRig) -> None:
    upload_rig.upload_one("2026-06-01")
    first = upload_rig.record()
    upload_rig.clock.seconds += 100
    upload_rig.site.upload_completions(f"{HEADER}\namy,,FIRE,2026-08-01,".encode(), settings=CERTIFY)
    uploaded = upload_rig.clock.seconds
    upload_rig.clock.seconds += 500
    upload_rig.site.run_adhoc()
    second = upload_rig.record()
    assert second["id"] > first["id"]
    assert second["timemodified"] == uploaded


def test_the_same_file_again_leaves_the_record_and_one_history_copy_with_a_new_id(upload_rig: UploadRig) -> None:
    upload_rig.upload_one("2026-06-01")
    record, ids = upload_rig.record(), []
    for _ in range(2):
        upload_rig.upload_one("2026-06-01")
        ids += [row["id"] for row in upload_rig.site.history()]
    assert upload_rig.record() == record
    assert upload_rig.history() == [("2026-06-01", "2027-06-01")]
    assert len(set(ids)) == 2


def test_history_copy_expiry_differs_under_the_expiry_method(upload_rig: UploadRig) -> None:
    upload_rig.upload_one("2025-06-10", certification="LIFE")
    upload_rig.upload_one("2026-06-01", certification="LIFE")
    upload_rig.upload_one("2026-06-01", certification="LIFE")
    assert upload_rig.current() == ("certified", "2026-06-01", "2027-06-10")
    assert ("2026-06-01", "2027-06-01") in upload_rig.history()
    upload_rig.upload_one("2026-06-01", due="2026-06-20", certification="LIFE")
    assert ("2026-06-01", "2027-06-20") in upload_rig.history()


def test_newest_of_two_dates_in_a_file_certifies_ignoring_the_older(upload_rig: UploadRig) -> None:
    assert upload_rig.upload("amy,,LIFE,2025-06-10,", "amy,,LIFE,2026-06-01,") == ["", ""]
    assert upload_rig.current() == ("certified", "2026-06-01", "2027-06-01")
    assert upload_rig.history() == [("2025-06-10", "2026-06-10")]


def test_a_bare_date_is_older_than_the_learner_s_own_completion_of_that_day(upload_rig: UploadRig) -> None:
    upload_rig.set_time("2026-11-22 03:46")
    assert upload_rig.site.learner_completes("amy", "FIRE")
    upload_rig.upload_one("2026-11-22")
    assert upload_rig.current()[1] == "2026-11-22 03:46"
    assert upload_rig.history() == [("2026-11-22", "2027-11-22")]
    upload_rig.upload_one("2026-11-23")
    assert upload_rig.current()[1] == "2026-11-23"
    assert ("2026-11-22 03:46", "2027-11-22 03:46") in upload_rig.history()


@pytest.mark.parametrize("active", ["", "0 year"])
def test_a_certification_without_active_period_fails_every_row_of_the_file(upload_rig: UploadRig, active: str) -> None:
    upload_rig.site.add_certification("BAD", active=active)
    rows = ("amy,,FIRE,2026-06-01,", "bob,,BAD,2026-06-01,", "zoe,,FIRE,2026-06-01,")
    assert upload_rig.upload(*rows) == ["errorunknown;"] * 3
    assert upload_rig.current() == ("assigned", "", "")
    assert upload_rig.current("bob") == ("assigned", "", "")
    assert upload_rig.site.events("alert")[-1]["text"].endswith("failed to complete successfully")
    assert upload_rig.site.run_adhoc() == 0


def test_a_newer_and_the_current_date_of_one_person_lose_the_completions_of_others(upload_rig: UploadRig) -> None:
    upload_rig.upload_one("2026-01-10")
    upload_rig.upload_one("2026-01-20", user="bob")
    rows = ("amy,,FIRE,2026-06-01,", "amy,,FIRE,2026-01-10,", "bob,,FIRE,2026-06-02,")
    assert upload_rig.upload(*rows) == ["", "", ""]
    assert {row["processed"] for row in upload_rig.site.imports()[-3:]} == {0}
    assert upload_rig.current("bob")[:2] == ("certified", "2026-06-02")
    assert format_time(upload_rig.record("bob")["due"]) == "2027-01-20"  # the programme's record is not written
    assert upload_rig.history("bob") == []
    assert upload_rig.site.run_adhoc() == 0  # only after a minute
    upload_rig.clock.seconds += 60
    assert upload_rig.site.run_adhoc() == 1
    assert [row["importerrormsg"] for row in upload_rig.site.imports()] == [""] * 5
    assert upload_rig.history("bob") == [("2026-06-02", "2027-06-02")]  # and 20 January is gone for good
    assert upload_rig.history() == [("2026-01-10", "2027-01-10"), ("2026-06-01", "2027-06-01")]
    assert format_time(upload_rig.record("bob")["due"]) == "2027-06-02"
    assert upload_rig.site.run_adhoc() == 0


@pytest.mark.parametrize("when", ["2026-12-20", "2027-02-01"])
def test_the_same_two_rows_do_no_harm_when_the_window_is_open_or_the_person_expired(
    upload_rig: UploadRig, when: str
) -> None:
    upload_rig.upload_one("2026-01-10")
    upload_rig.set_time(when)
    upload_rig.site.cron()
    assert upload_rig.upload("amy,,FIRE,2026-06-01,", "amy,,FIRE,2026-01-10,") == ["", ""]
    assert upload_rig.current()[1] == "2026-06-01"
    assert upload_rig.history() == [("2026-01-10", "2027-01-10")]


def test_two_uploads_in_one_second_are_one_batch(upload_rig: UploadRig) -> None:
    for row in ("amy,,FIRE,2026-06-01,", "bob,,FIRE,2026-06-02,"):
        upload_rig.site.upload_completions(f"{HEADER}\n{row}".encode(), settings=CERTIFY)
    assert upload_rig.site.run_adhoc() == 2
    assert [upload_rig.current(user)[1] for user in ("amy", "bob")] == ["2026-06-01", "2026-06-02"]
    assert len(upload_rig.site.events("alert")) == 2


def test_the_zones_of_uploader_and_task_decide_what_midnight_is(upload_rig: UploadRig) -> None:
    new_york = UploadSettings(action=1, uploader_zone="America/New_York")
    assert upload_rig.upload("amy,,LIFE,2026-06-01,2026-06-15", settings=new_york) == [""]
    assert upload_rig.current() == ("certified", "2026-06-01 05:00", "2027-06-15")


def test_unassigned_record_is_restored_before_comparing_an_upload(upload_rig: UploadRig) -> None:
    upload_rig.upload_one("2026-06-01")
    upload_rig.site.unassign("amy", "FIRE")
    assert upload_rig.site.completions() == []
    assert [row["unassigned"] for row in upload_rig.site.history()] == [1]
    upload_rig.upload_one("2026-05-01")
    assert upload_rig.current() == ("certified", "2026-06-01", "2027-06-01")
    assert upload_rig.history() == [("2026-05-01", "2027-05-01")]


def test_an_inconsistent_record_is_archived_and_replaced_by_an_older_date(upload_rig: UploadRig) -> None:
    upload_rig.upload_one("2026-06-10", certification="LIFE")
    upload_rig.site.damage("amy", "LIFE", due=seconds("2026-01-01"))
    upload_rig.upload_one("2026-06-01", certification="LIFE")
    assert upload_rig.current() == ("certified", "2026-06-01", "2027-06-01")
    assert upload_rig.history() == [("2026-06-10", "2027-06-10")]


EVIDENCE = UploadSettings(action=1, create_evidence=True)


def test_unmatched_rows_become_evidence_last_row_first_and_again_when_sent_again(upload_rig: UploadRig) -> None:
    rows = ("amy,,NOSUCH,2026-06-01,2026-07-01", "amy,My Short,,2026-06-02,", "amy,,fire,2026-06-03,")
    assert upload_rig.upload(*rows, settings=EVIDENCE) == ["", "", ""]
    assert [entry["name"] for entry in upload_rig.site.evidence()] == [
        "Completed certification ID : fire",
        "Completed certification : My Short",
        "Completed certification ID : NOSUCH",
    ]
    item = upload_rig.site.evidence()[2]
    stored = upload_rig.site.imports()[0]
    assert (stored["evidenceid"], item["importid"], item["imported"]) == (item["id"], stored["id"], 1)
    assert (format_time(item["completiondate"]), format_time(item["duedate"])) == ("2026-06-01", "2026-07-01")
    upload_rig.upload(rows[0], settings=EVIDENCE)
    assert len(upload_rig.site.evidence()) == 4
    assert upload_rig.site.completions() == []


def test_blank_references_and_unknown_users_make_no_evidence(upload_rig: UploadRig) -> None:
    rows = ("amy,,,2026-06-01,", "zoe,,NOSUCH,2026-06-01,", "amy,,FIRE,2026-06-01,")
    assert upload_rig.upload(*rows, settings=EVIDENCE) == ["certificationblankrefs;", "usernamenotfound;", ""]
    assert upload_rig.site.evidence() == []
    assert upload_rig.current()[0] == "certified"


def test_import_notifies_only_the_uploader(upload_rig: UploadRig) -> None:
    upload_rig.upload_one("2026-06-01")
    assert {entry["name"] for entry in upload_rig.site.events()} == {"program_assigned", "log", "alert"}
    assert upload_rig.site.events("log")[0]["text"] == "User certified during import"
