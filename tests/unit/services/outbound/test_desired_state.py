"""A person's desired state: the account, its suspension date and the jobs."""

from dataclasses import replace
from datetime import date
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec import structs

from services.outbound.rules.desired_state import (
    IMMEDIATELY,
    desired_account,
    desired_hierarchy_item,
    ended_jobs,
    needs_directory_lookup,
    suspension_date,
)
from services.outbound.rules.desired_state import desired_jobs as jobs_for
from shared.config.accounts import AccountPolicy
from shared.events import Cause, HierarchyChanged, Job, Person, PersonState
from shared.formats.positions import position_title
from shared.lms.writer_port import HierarchyItem, JobAssignment, ProfileField

DAY = date(2026, 3, 3)
JOBS = AccountPolicy(jobs=True, hierarchies=True)


def person(state: PersonState = "employee", **details: Any) -> Person:
    return Person(person_id="9000001", state=state, first_name="Fern", last_name="Placeholder", **details)


def policy(**settings: Any) -> AccountPolicy:
    return AccountPolicy.model_validate(settings)


@pytest.mark.parametrize("state", ["applicant", "employee", "non_staff"])
def test_current_person_has_no_suspension_date(state: PersonState) -> None:
    assert suspension_date(person(state), AccountPolicy()) is None


@pytest.mark.parametrize("state", ["unknown", "out_of_scope"])
def test_unknown_or_out_of_scope_person_is_suspended_immediately(state: PersonState) -> None:
    assert suspension_date(person(state), policy(suspend_after_days=30)) == IMMEDIATELY


def test_leaver_is_suspended_after_the_last_day_and_grace_period() -> None:
    leaver = person("leaver", termination_date="2026-03-31")
    assert suspension_date(leaver, AccountPolicy()) == date(2026, 4, 1)
    assert suspension_date(leaver, policy(suspend_after_days=30)) == date(2026, 5, 1)
    assert suspension_date(leaver, policy(suspend_on_termination=False)) is None


def test_leaver_without_a_last_day_is_suspended_immediately() -> None:
    assert suspension_date(person("leaver"), policy(suspend_after_days=30)) == IMMEDIATELY


def test_account_of_a_duplicate_record_is_suspended() -> None:
    assert desired_account("999", person(same_as="9000002"), AccountPolicy(), DAY).suspended


@given(st.dates(date(2020, 1, 1), date(2030, 1, 1)), st.integers(0, 400), st.dates(date(2020, 1, 1), date(2032, 1, 1)))
def test_account_is_suspended_from_its_suspension_date(last: date, grace: int, day: date) -> None:
    leaver = person("leaver", termination_date=last.isoformat())
    settings = policy(suspend_after_days=grace)
    suspended_from = suspension_date(leaver, settings)
    assert suspended_from is not None
    assert desired_account("999", leaver, settings, day).suspended == (day >= suspended_from)


def test_a_menu_value_the_lms_does_not_know_is_not_sent() -> None:
    settings = policy(fields=[{"from": "grade", "to": "band", "kind": "menu", "options": ["Band 5"]}])
    assert desired_account("999", person(grade="Band 5"), settings, DAY).fields == (
        ProfileField("band", "Band 5", "menu"),
    )
    assert desired_account("999", person(grade="Band 9"), settings, DAY).fields == ()


def test_manager_is_sent_as_their_account_key() -> None:
    settings = policy(fields=[{"from": "manager", "to": "boss"}])
    assert desired_account("999", person(manager_person_id="9000002"), settings, DAY).fields == (
        ProfileField("boss", "999-9000002"),
    )


def test_fields_for_staff_are_not_sent_for_applicants() -> None:
    settings = policy(fields=[{"from": "grade", "to": "band", "applicants": False}])
    assert desired_account("999", person("applicant"), settings, DAY).fields == ()
    assert len(desired_account("999", person(), settings, DAY).fields) == 1


def test_only_staff_get_their_username_from_the_directory() -> None:
    settings = policy(username="directory", directory={"url": "ldaps://d.example", "base": "dc=d"})
    staff = person(employee_number="29000001")
    assert needs_directory_lookup(staff, settings)
    assert not needs_directory_lookup(person("applicant", employee_number="29000001"), settings)
    assert not needs_directory_lookup(person(), settings)
    assert not needs_directory_lookup(staff, AccountPolicy())
    assert desired_account("999", staff, settings, DAY, "Fern.P").username == "fern.p"
    assert desired_account("999", staff, settings, DAY).username == "999-9000001"


@pytest.mark.parametrize(
    "wrong",
    [
        {"fields": [{"from": "grade", "to": "band", "kind": "date"}]},
        {"fields": [{"from": "grade", "to": "band", "kind": "menu"}]},
        {"fields": [{"from": "grade", "to": "band"}, {"from": "payroll", "to": "band"}]},
        {"username": "directory"},
        {"link": {"by": "ni_number"}},
        {"auth": "Not A Method"},
    ],
)
def test_settings_that_cannot_work_are_refused(wrong: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match="1 validation error"):
        policy(**wrong)


# Jobs and hierarchies


def job(**details: Any) -> Job:
    return Job(
        assignment_id="41", position_id="P1", position_name="P1|Staff Nurse|Nursing|Nurse", organisation_id="O1",
        start="2020-01-06", **details,
    )  # fmt: skip


def test_a_job_is_named_by_its_title_and_keyed_by_trust_and_assignment() -> None:
    (desired,) = jobs_for("999", person(jobs=(job(manager_person_id="7", manager_assignment_id="42"),)), JOBS).values()
    assert desired == JobAssignment(
        "999-41", "999-9000001", "Staff Nurse", "2020-01-06", "", "999-O1", "999-P1", "999-7", "999-42"
    )


def test_nobody_manages_themself() -> None:
    (desired,) = jobs_for("999", person(jobs=(job(manager_person_id="9000001"),)), JOBS).values()
    assert (desired.manager, desired.manager_job) == ("", "")


def test_no_jobs_when_the_policy_disables_them() -> None:
    assert jobs_for("999", person(jobs=(job(),)), AccountPolicy()) == {}


def test_a_job_that_ends_never_ends_before_it_began() -> None:
    current = {"999-41": JobAssignment("999-41", "999-9000001", "Nurse", start="2026-05-01")}
    assert ended_jobs(current, person("leaver", termination_date="2026-03-01")) == current
    (ended,) = ended_jobs(current, person("leaver", termination_date="2026-06-01")).values()
    assert ended == replace(current["999-41"], end="2026-06-01")


@pytest.mark.parametrize(("name", "told"), [("1|Porter|Estates|Porter", "Porter"), ("Porter", "Porter"), ("", "")])
def test_the_title_is_the_second_part_of_a_position_name(name: str, told: str) -> None:
    assert position_title(name) == told


def test_inactive_hierarchy_item_is_left_unchanged_in_the_lms() -> None:
    event = HierarchyChanged(
        vpd="999", cause=Cause("feed", "f", 1), kind="organisation", key="O1", revision=2, name="Ward", parent="O0"
    )
    assert desired_hierarchy_item("999", event) == HierarchyItem("organisation", "999-O1", "Ward", "999-O0")
    inactive = HierarchyChanged(
        vpd="999", cause=Cause("feed", "f", 1), kind="organisation", key="O1", revision=3, active=False
    )
    assert desired_hierarchy_item("999", inactive) is None


@pytest.mark.parametrize("control", "\t\x1b\x7f\x9b\u202e\u2066")
def test_a_stored_control_character_is_not_sent_to_the_lms(control: str) -> None:
    stored, clean = f"A{control}B{control}", "A B"
    job = Job(assignment_id="1", position_name=stored)
    someone = structs.replace(
        person(), first_name=stored, middle_names=stored, last_name=stored, title=stored, jobs=(job,)
    )
    account = desired_account("991", someone, policy(fields=[{"from": "title", "to": "title"}]), DAY)
    assert {account.first_name, account.middle_names, account.last_name, account.fields[0].value} == {clean}
    assert [job.full_name for job in jobs_for("991", someone, JOBS).values()] == [clean]
