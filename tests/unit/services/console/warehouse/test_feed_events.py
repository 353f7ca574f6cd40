from datetime import date, timedelta

import pytest
from msgspec.structs import replace

from services.console.warehouse.events import list_events
from shared.events import Job, Person
from shared.warehouse.packing import pack
from shared.warehouse.people import build_person_rows
from shared.warehouse.tables import RequirementRow, TrainingRow

TODAY = date(2026, 3, 10)
YESTERDAY = TODAY - timedelta(days=1)
FIRE = TrainingRow("fire", YESTERDAY, "Fire", "fire", "1", date(2027, 3, 8), "counts", "lms", "sent", "", "yes", "")


def person(state, hired="2016-01-01", **details):
    rows = build_person_rows(Person("1", state, hire_date=hired, **details))
    return {name: pack(own) for name, own in rows.items()}


def trained(*rows):
    return person("employee") | {"training": pack(rows)}


def needing(**valid):
    """Each value is whether the requirement is met, or None if it is left out."""
    rows = [RequirementRow(key, *[""] * 11, int(met is not None), int(bool(met))) for key, met in valid.items()]
    return person("employee") | {"requirements": pack(rows)}


def tell(before, after, since=YESTERDAY):
    return [event.type for event in list_events("1", before, after, TODAY, since)]


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ({}, person("applicant"), "ApplicantOffered"),
        (person("leaver"), person("applicant"), "ApplicantOffered"),
        (person("applicant"), {}, "ApplicantWithdrawn"),
        (person("applicant"), person("leaver"), "ApplicantWithdrawn"),
        (person("applicant"), person("employee"), "EmployeeHired"),
        (person("leaver"), person("employee"), "EmployeeHired"),
        ({}, person("employee", hired="2026-03-02"), "EmployeeHired"),
        ({}, person("employee"), "PersonAdded"),
        ({}, person("employee", hired=""), "PersonAdded"),
        ({}, person("leaver"), "PersonAdded"),
        ({}, person("non_staff", hired="2026-03-10"), "PersonAdded"),
        (person("employee"), person("leaver"), "EmployeeTerminated"),
        (person("non_staff"), person("leaver"), "PersonChanged"),
        (person("leaver"), person("leaver", last_name="Mockley"), "PersonChanged"),
        (person("applicant"), person("applicant", organisation_id="7"), "PersonChanged"),
        (person("employee"), person("employee", jobs=(Job("5"),)), "PersonChanged"),
        (person("employee"), {}, "PersonRemoved"),
    ],
)
def test_a_change_of_a_person_is_one_event_with_their_new_row(before, after, expected):
    (event,) = list_events("1", before, after, TODAY, YESTERDAY)
    assert (event.type, event.data["person"] is None) == (expected, not after)


@pytest.mark.parametrize("after", [person("applicant"), person("employee", "2026-03-10"), trained(FIRE), needing(a=0)])
def test_nothing_in_a_first_set_is_news(after):
    assert tell({}, after, since=None) == ["PersonAdded"]


def test_a_home_address_is_never_told():
    (event,) = list_events("1", {}, person("applicant", email="a@home.example", has_home_email=True), TODAY, None)
    assert event.data["names"]["email"] == ""


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ([], [FIRE], ["CertificationCompleted"]),
        ([replace(FIRE, state="held")], [FIRE], ["CertificationCompleted"]),
        ([], [replace(FIRE, state="held")], []),
        ([], [replace(FIRE, achieved_on=date(2025, 6, 1))], []),
        ([FIRE], [replace(FIRE, in_esr="yes")], []),
        ([FIRE], [replace(FIRE, state="replaced"), replace(FIRE, achieved_on=TODAY)], ["CertificationCompleted"]),
        ([FIRE], [replace(FIRE, state="recalled")], ["CertificationWithdrawn"]),
        ([FIRE], [], ["CertificationWithdrawn"]),
        ([replace(FIRE, expires_on=YESTERDAY)], [], []),
        ([FIRE], [replace(FIRE, achieved_on=TODAY)], ["CertificationWithdrawn", "CertificationCompleted"]),
    ],
)
def test_training_is_told_when_it_begins_or_ceases_to_count(before, after, expected):
    assert tell(trained(*before), trained(*after)) == expected


def test_training_that_moves_to_a_merged_record_is_not_withdrawn():
    assert tell(trained(FIRE), person("employee")) == []


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ({"a": True}, {"a": False}, ["BecameNonCompliant"]),
        ({"a": None}, {"a": False}, ["BecameNonCompliant"]),
        ({"a": False}, {"a": False, "b": False}, ["BecameNonCompliant"]),
        ({"a": False, "b": False}, {"a": False, "b": True}, []),
        ({"a": False}, {"a": True}, ["BecameCompliant"]),
        ({"a": False}, {}, []),
        ({"a": True}, {"a": True, "b": None}, []),
    ],
)
def test_compliance_is_told_when_a_gap_opens_or_the_last_one_closes(before, after, expected):
    assert tell(needing(**before), needing(**after)) == expected
