"""Admission of a feed whose files are not one numbered sequence."""

from dataclasses import replace
from datetime import date, datetime

import pytest

from services.ingest.checking.admission import build_policy
from services.ingest.domain import FEED_STREAM, StreamFile, decide_admissions, number_undated_file
from services.ingest.esr.feed import build_feed_calendar, list_name_patterns
from shared.config import FileCalendar
from tests.support.profiles import SPLIT, load_example, vary_example
from tests.support.trust_settings import build_trust_config

APPLICANTS_APART = """
kinds:
  AF: {role: full, counter: applicants, name: "AF{date}{seq}", header: HDR, trailer: TRL, records: [PRA]}
  AC: {role: changes, counter: applicants, name: "AC{date}{seq}", header: HDR, trailer: TRL, records: [PRA, PRD]}
"""


def file(kind, day, seq, status="complete"):
    mode = "full" if kind.endswith("F") else "changes"
    previous, current = (datetime.fromisoformat(f"2026-03-{number:02d}") for number in (day - 1, day))
    number = int(f"202603{day:02d}{seq:08d}")
    return StreamFile(f"{kind}{number}", "a", number, seq, mode, status, "", previous, current, kind=kind)


def admit(changes, *files):
    (decision,) = decide_admissions(FEED_STREAM, files, build_policy(FileCalendar(), load_example(changes)))
    return decision


def test_files_with_the_same_date_and_number_get_rising_versions():
    people = file("GOF", 2, 1)
    decision = admit(SPLIT, people, file("LF", 2, 1, "checked"))
    assert (decision.status, decision.file.number) == ("ready", people.number + 1)


def test_a_late_training_file_follows_a_newer_file_of_people():
    newest = file("GOC", 4, 3)
    decision = admit(SPLIT, file("LF", 2, 1), newest, file("LC", 3, 2, "checked"))
    assert (decision.status, decision.file.number) == ("ready", newest.number + 1)


def test_each_counter_has_its_own_gaps_and_its_own_first_full_file():
    assert admit(SPLIT, file("LF", 2, 1), file("GOC", 3, 2), file("LC", 4, 3, "checked")).code == "F006"
    assert admit(SPLIT, file("GOF", 2, 1), file("LC", 3, 2, "checked")).code == "F016"


def test_changes_from_before_a_full_file_with_its_own_counter_are_refused():
    own_counter = "kinds: {GOF: {counter: full}}"
    assert admit(own_counter, file("GOF", 4, 1), file("GOC", 3, 57, "checked")).code == "F015"
    assert admit(own_counter, file("GOF", 4, 1), file("GOC", 5, 59, "checked")).status == "ready"


def test_a_full_file_with_its_own_counter_covers_a_gap_in_the_changes():
    files = file("GOC", 2, 56), file("GOF", 4, 2), file("GOC", 5, 59, "checked")
    assert admit("kinds: {GOF: {counter: full}}", *files).status == "ready"


def test_files_without_numbers_are_still_checked_by_their_windows():
    unnumbered = "kinds: {GOF: {name: 'F{date}'}, GOC: {name: 'C{date}'}}"
    assert admit(unnumbered, file("GOF", 2, 0), file("GOC", 3, 0, "checked")).status == "ready"
    assert admit(unnumbered, file("GOF", 2, 0), file("GOC", 4, 0, "checked")).code == "F008"


def test_a_full_file_of_staff_does_not_have_to_list_applicants():
    apart, split = (build_policy(FileCalendar(), load_example(changes)) for changes in (APPLICANTS_APART, SPLIT))
    assert sorted(apart.list_kinds_with_other_people("GOF")) == ["AC", "AF"]
    assert split.list_kinds_with_other_people("GOF") == []


def test_staff_and_applicants_have_their_own_windows_and_weekly_limits():
    applicants = replace(file("AF", 2, 2), current_run=datetime.fromisoformat("2026-03-02T00:20"))
    first_night = file("GOF", 2, 1), applicants
    assert admit(APPLICANTS_APART, *first_night, file("GOC", 3, 2, "checked")).status == "ready"
    assert admit(APPLICANTS_APART, *first_night, file("GOC", 4, 2, "checked")).code == "F008"
    assert admit(APPLICANTS_APART, *first_night, file("AF", 3, 3), file("GOF", 3, 2, "checked")).status == "ready"


def test_every_extension_of_the_profile_is_collected():
    assert list_name_patterns(load_example(SPLIT)) == {"*.DAT", "*.csv"}


def test_no_file_is_due_from_an_esr_that_skips_quiet_nights(tmp_path):
    (tmp_path / "ours.yaml").write_text(vary_example("abilities: {skips_quiet_nights: true}"))
    assert build_feed_calendar(build_trust_config(vpd="901", profile=str(tmp_path / "ours.yaml"))).days == ()


UNDATED = """
kinds:
  GOF: {name: "F{seq}", header: none, records: [PRA]}
  GOC: {name: "C{seq}", header: none, records: [PRA, PRD]}
  LF: {role: full, name: "LF{seq}", header: none, trailer: TRL, records: [CDA, CMA, CMD, CDD]}
"""
each_undated_feed = pytest.mark.parametrize(
    "changes", [UNDATED, UNDATED.replace("role: full", "role: full, counter: own")], ids=["one counter", "two"]
)


def receive_undated(changes, *days):
    """Return each file's name and any code, in the order decided. A day is a text such as "F1 C2"."""
    policy = build_policy(FileCalendar(), load_example(changes))
    files = {}
    for day, names in enumerate(days, start=2):
        for name in names.split():
            kind, seq = f"GO{name[0]}", int(name[1:])
            number = number_undated_file(kind, seq, date(2026, 3, day), [*files.values()], policy)
            files[name] = replace(file(kind, day, seq, "checked"), name=name, number=number, current_run=None)
        while decisions := decide_admissions(FEED_STREAM, [*files.values()], policy):
            for decision in decisions:
                del files[decision.file.name]
                status = decision.status.replace("ready", "complete")
                files[decision.file.name] = replace(decision.file, status=status, code=decision.code)
    versions = [each.number for each in files.values() if each.status == "complete"]
    assert versions == sorted(set(versions))
    return [f"{each.name} {each.code}".strip() for each in files.values()]


@each_undated_feed
@pytest.mark.parametrize(
    ("days", "expected"),
    [
        (["F1", "C3"], ["F1", "C3 F006"]),
        (["F1", "C3", "C4", "C2"], ["F1", "C2", "C3", "C4"]),
        (["F1", "C4 F3 C2"], ["F1", "C2", "F3", "C4"]),
        (["F1", "F3", "C2"], ["F1", "F3", "C2 F015"]),
        (["F2", "C3", "F1"], ["F2", "C3", "F1 F015"]),
    ],
)
def test_files_without_a_date_follow_their_numbers_whenever_they_arrive(changes, days, expected):
    assert receive_undated(changes, *days) == expected
