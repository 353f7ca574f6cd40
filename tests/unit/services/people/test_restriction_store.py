"""Which people are in a trust's scope, and which records may be the same person; no database needed."""

from collections.abc import Mapping
from datetime import date
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.people.derivation.hierarchy import derive_org_unit
from services.people.derivation.restriction import EVERYONE, Post, Restriction
from services.people.derivation.result import DerivationRules
from services.people.domain import derive_person
from services.people.duplicates.rules import Identity, agreeing_columns, build_identity, choose_primary, normalise_name
from shared.config.people import PeopleSettings
from shared.events import Person
from shared.facts import Fact, Version
from tests.support.people.facts import TODAY, TOMORROW, YESTERDAY, application, assignment, iso, person

NURSE = Post(
    payroll="Monthly", position_id="P1", position_name="Nurse", organisation_id="O1", staff_group="Nursing",
    category="Permanent", number="A1",
)  # fmt: skip
PORTER = Post(payroll="Bank", position_id="P2", organisation_id="O2", staff_group="Estates", number="A2")


def restriction(**settings: Any) -> Restriction:
    return Restriction(PeopleSettings.model_validate(settings))


@pytest.mark.parametrize(
    "include",
    [
        {"payrolls": ["monthly"]},
        {"positions": ["P1"]},
        {"positions": ["NURSE"]},
        {"organisations": ["O1"]},
        {"staff_groups": [" nursing "]},
        {"assignment_categories": ["Permanent"]},
        {"assignment_numbers": ["A1"]},
        {"organisations": ["O9"], "payrolls": ["Monthly"]},
    ],
)
def test_any_value_of_any_list_selects_a_job(include: Mapping[str, list[str]]) -> None:
    assert restriction(include=include).admits([NURSE])
    assert not restriction(include=include).admits([PORTER])
    assert not restriction(exclude=include).admits([NURSE])
    assert restriction(exclude=include).admits([PORTER])


def test_one_job_in_scope_is_enough() -> None:
    assert restriction(include={"payrolls": ["Monthly"]}).admits([PORTER, NURSE])
    assert restriction(exclude={"payrolls": ["Bank"]}).admits([PORTER, NURSE])


def test_exclude_overrides_include() -> None:
    assert not restriction(include={"organisations": ["O1"]}, exclude={"positions": ["P1"]}).admits([NURSE])


def test_an_employee_whose_last_job_has_lapsed_is_judged_by_it() -> None:
    rules = DerivationRules(restriction(exclude={"payrolls": ["Bank"]}))
    lapsed = assignment(start=TODAY, payroll_name="Bank", user_assignment_status="Inactive Not Worked")
    facts = (person(), assignment(end=YESTERDAY, payroll_name="Bank"), lapsed)
    assert [derive_person("1", facts, day, rules=rules).person.state for day in (YESTERDAY, TODAY)] == [
        "out_of_scope"
    ] * 2


def test_person_without_a_job_is_in_scope_unless_include_is_set() -> None:
    assert EVERYONE.admits([])
    assert restriction(exclude={"payrolls": ["Bank"]}).admits([])
    assert not restriction(include={"payrolls": ["Monthly"]}).admits([])


def test_blank_job_value_matches_nothing() -> None:
    assert not restriction(include={"payrolls": ["Monthly"]}).admits([Post()])


RULES = DerivationRules(restriction(include={"payrolls": ["Monthly"]}))


def state(*facts: Fact, day: date = TODAY) -> str:
    return derive_person("1", facts, day, rules=RULES).person.state


def test_an_applicant_is_judged_by_the_application_and_an_employee_by_the_jobs_in_force() -> None:
    assert state(person("APL"), application(payroll_name="Monthly")) == "applicant"
    assert state(person("APL"), application()) == "out_of_scope"
    assert state(person(), assignment(payroll_name="Monthly")) == "employee"
    assert state(person(), assignment(payroll_name="Monthly", end=YESTERDAY), assignment("9")) == "out_of_scope"


def test_a_leaver_is_judged_by_all_jobs_they_have_held() -> None:
    left = person(actual_termination_date=iso(YESTERDAY))
    assert state(left, assignment(payroll_name="Monthly", end=YESTERDAY)) == "leaver"
    assert state(left, assignment(end=YESTERDAY)) == "out_of_scope"


def test_a_job_that_moves_into_the_restriction_counts_from_its_day() -> None:
    facts = (person(), assignment(end=TODAY), assignment(start=TOMORROW, payroll_name="Monthly"))
    assert [state(*facts, day=day) for day in (TODAY, TOMORROW)] == ["out_of_scope", "employee"]


# Possible duplicate people

SELF = Identity("QQ123456C", "1990-01-15", frozenset({"mockford"}))


@pytest.mark.parametrize(
    ("other", "agree"),
    [
        (SELF, ("ni_number", "birth_date", "last_name")),
        (Identity("QQ999999D", "1990-01-15", frozenset({"mockford"})), ("birth_date", "last_name")),
        (Identity("QQ123456C", "1990-01-15", frozenset({"rowan"})), ("ni_number", "birth_date")),
        (Identity("QQ123456C", "", frozenset({"rowan", "mockford"})), ("ni_number", "last_name")),
        (Identity("QQ123456C", "", frozenset()), ()),
        (Identity("", "1990-01-15", frozenset()), ()),
        (Identity(), ()),
    ],
)
def test_two_of_three_matching_fields_suggest_a_duplicate(other: Identity, agree: tuple[str, ...]) -> None:
    assert agreeing_columns(SELF, other) == agreeing_columns(other, SELF) == agree


def test_blank_identities_do_not_agree() -> None:
    assert agreeing_columns(Identity(), Identity()) == ()
    assert Identity("QQ123456C").digest == ""


@pytest.mark.parametrize("name", ["O'Placeholder", "o placeholder", "O-PLACEHOLDER"])
def test_spelling_makes_no_difference_to_a_name(name: str) -> None:
    assert normalise_name(name) == "oplaceholder"


def test_identity_includes_previous_names_and_earlier_slices() -> None:
    facts = [
        person(end=YESTERDAY, last_name="Rowan"),
        person(start=TODAY, last_name="Mockford", previous_last_name="Sampleton", ni_number=" qq 12 34 56 c "),
        person(start=TOMORROW, last_name="Tomorrow"),
    ]
    identity = build_identity(facts, TODAY)
    assert (identity.names, identity.ni_number) == (frozenset({"rowan", "mockford", "sampleton"}), "QQ123456C")
    assert build_identity(facts[2:], TODAY).names == frozenset({"tomorrow"})


def test_temporary_ni_number_is_ignored() -> None:
    assert build_identity([person(ni_number="TN010190M0")], TODAY).ni_number == ""


def record(person_id: str, state: Any, hired: str = "") -> Person:
    return Person(person_id=person_id, state=state, hire_date=hired)


def test_primary_record_prefers_employee_then_applicant_then_leaver() -> None:
    group = [record("1", "leaver", "2026"), record("2", "applicant"), record("3", "employee", "2001")]
    assert choose_primary(group) == "3"
    assert choose_primary(group[:2]) == "2"
    assert choose_primary([*group, record("4", "employee", "2025")]) == "4"
    assert choose_primary([record("6", "employee"), record("5", "employee")]) == "5"


@given(st.permutations([record("1", "leaver"), record("2", "employee", "2020"), record("3", "employee", "2020")]))
def test_primary_record_does_not_depend_on_order(group: list[Person]) -> None:
    assert choose_primary(group) == "2"


# Organisational units


def post(start: date, end: date | None = None, name: str = "Nurse") -> Fact:
    data = {"position_id": "P1", "position_name": name, "effective_from": iso(start), "organisation_id": "O1"}
    return Fact(
        "999", "position", "P1", iso(start), "", Version("A", 1, 1), data | ({"effective_to": iso(end)} if end else {})
    )


def test_a_post_is_active_from_its_first_day_to_its_last_and_keeps_its_name() -> None:
    facts = [post(TODAY, TODAY)]
    units = [derive_org_unit("position", facts, day) for day in (YESTERDAY, TODAY, TOMORROW)]
    assert [(unit.item.name, unit.item.active, unit.due) for unit in units] == [
        ("Nurse", False, TODAY), ("Nurse", True, TOMORROW), ("Nurse", False, None),
    ]  # fmt: skip


def test_later_of_overlapping_position_slices_wins() -> None:
    facts = [post(YESTERDAY, name="Old"), post(TODAY, name="New"), post(TOMORROW, name="Next")]
    assert [derive_org_unit("position", facts, day).item.name for day in (YESTERDAY, TODAY, TOMORROW)] == [
        "Old", "New", "Next",
    ]  # fmt: skip
    assert (
        derive_org_unit("position", [post(TOMORROW, TOMORROW), post(YESTERDAY, YESTERDAY, "Ended")], TODAY).item.name
        == "Ended"
    )


def test_current_position_slice_overrides_a_later_one_that_has_ended() -> None:
    facts = [post(date(2020, 1, 1), name="Open"), post(YESTERDAY, YESTERDAY, "Ended")]
    assert derive_org_unit("position", facts, TODAY).item.name == "Open"
