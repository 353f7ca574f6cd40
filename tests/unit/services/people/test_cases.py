"""Cases that occur in real records, each with the day on which it takes effect."""

from datetime import date

import pytest
from msgspec.structs import replace

from services.people.derivation.hierarchy import OrgUnit, OrgUnitDetails, OrgUnits
from services.people.derivation.result import DerivationRules
from services.people.derivation.transitions import event_for_change
from services.people.domain import derive_person
from shared import events
from shared.events import Person
from shared.facts import Fact, Version
from tests.support.people.facts import LONG_AGO, TODAY, TOMORROW, YESTERDAY, application, assignment, iso, person


def person_on(day: date, *facts: Fact) -> Person:
    return derive_person("1", facts, day).person


def states(*facts: Fact) -> list[str]:
    """Return the person's state yesterday, today and tomorrow."""
    return [person_on(day, *facts).state for day in (YESTERDAY, TODAY, TOMORROW)]


def event_name(before: Person, after: Person) -> str:
    event = event_for_change(before, after)
    return event.__name__ if event else ""


# Hiring


def test_a_hire_that_keeps_the_assignment_id_turns_the_application_into_the_job() -> None:
    facts = (
        person("APL", end=YESTERDAY), application("7", end=YESTERDAY),
        person("EMP", TODAY, hire_date=iso(TODAY)), assignment("7", TODAY),
    )  # fmt: skip
    assert states(*facts) == ["applicant", "employee", "employee"]
    job = person_on(TODAY, *facts).jobs[0]
    assert (job.assignment_id, job.start, job.end) == ("7", iso(TODAY), "")


def test_a_hire_that_deletes_the_application_and_adds_an_assignment_ends_the_same() -> None:
    kept = person_on(TODAY, person(), application("7", end=YESTERDAY), assignment("7", TODAY))
    changed = person_on(TODAY, person(), assignment("7", TODAY))
    assert kept == changed


def test_leftover_application_is_ignored_after_the_hire() -> None:
    derived = person_on(TODAY, person("EMP"), assignment(), application())
    assert (derived.state, derived.applying, derived.assignment_number) == ("employee", False, "A8")


@pytest.mark.parametrize("kind", ["EX_APL", "EX_EMP"])
def test_leftover_application_is_ignored_after_withdrawing_or_leaving(kind: str) -> None:
    assert person_on(TODAY, person(kind), application()).state == {"EX_APL": "out_of_scope", "EX_EMP": "leaver"}[kind]


def test_an_employee_with_an_offer_elsewhere_in_the_trust_stays_an_employee_and_is_applying() -> None:
    derived = person_on(TODAY, person("EMP_APL"), assignment(), application())
    assert (derived.state, derived.applying, derived.assignment_number) == ("employee", True, "A8")
    assert [job.assignment_id for job in derived.jobs] == ["8"]


def test_applying_begins_and_ends_with_the_offer() -> None:
    facts = (person("EMP_APL"), assignment(), application(start=TODAY, end=TODAY))
    assert [person_on(day, *facts).applying for day in (YESTERDAY, TODAY, TOMORROW)] == [False, True, False]


def test_an_employee_whose_hire_date_lies_ahead_is_an_applicant_until_that_day() -> None:
    facts = (person("EMP", hire_date=iso(TOMORROW)), assignment())
    assert states(*facts) == ["applicant", "applicant", "employee"]
    assert derive_person("1", facts, TODAY).due == TOMORROW


def test_a_backdated_hire_acts_at_once() -> None:
    before = person_on(TODAY, person("APL"), application())
    after = person_on(TODAY, person("EMP", LONG_AGO, hire_date=iso(LONG_AGO)), assignment())
    assert event_name(before, after) == "EmployeeHired"


def test_postponed_start_reverts_the_hire_until_the_new_date() -> None:
    hired = person_on(TODAY, person("EMP", hire_date=iso(YESTERDAY)))
    postponed = person("EMP", hire_date=iso(TOMORROW))
    assert event_name(hired, person_on(TODAY, postponed)) == "ApplicantOffered"
    assert event_name(person_on(TODAY, postponed), person_on(TOMORROW, postponed)) == "EmployeeHired"


def test_withdrawn_applicant_produces_applicant_withdrawn() -> None:
    before = person_on(TODAY, person("APL"), application())
    assert event_name(before, person_on(TODAY, person("EX_APL"))) == "ApplicantWithdrawn"
    assert (
        event_name(before, person_on(TODAY, person("APL"), application(user_assignment_status="Withdrawn")))
        == "ApplicantWithdrawn"
    )
    assert event_name(before, person_on(TODAY, person("APL"))) == "ApplicantWithdrawn"


# Leaving and rehiring


@pytest.mark.parametrize(
    ("left", "state"), [(YESTERDAY, "leaver"), (TODAY, "employee"), (TOMORROW, "employee"), (None, "employee")]
)
def test_the_last_day_is_worked(left: date | None, state: str) -> None:
    assert person_on(TODAY, person(actual_termination_date=iso(left))).state == state


def test_reversed_termination_is_a_rehire_without_a_gap() -> None:
    before, after = person_on(TODAY, person(actual_termination_date=iso(YESTERDAY))), person_on(TODAY, person())
    assert (event_name(before, after), after.termination_date) == ("EmployeeRehired", "")


def test_stale_slice_is_ignored_after_a_termination_is_reversed_or_moved() -> None:
    ex_employee = replace(person("EX_EMP", TOMORROW), version=Version("B.DAT", 2, 2))
    reversed_slice = replace(person(), version=Version("C.DAT", 3, 1))
    moved = replace(person(end=TOMORROW), version=Version("C.DAT", 3, 1))
    assert states(replace(person(end=TODAY), version=Version("B.DAT", 2, 1)), ex_employee) == [
        "employee",
        "employee",
        "leaver",
    ]
    assert [states(fact, ex_employee) for fact in (reversed_slice, moved)] == [["employee"] * 3] * 2


def test_termination_reversed_before_its_date_is_only_a_change() -> None:
    assert (
        event_name(person_on(TODAY, person(actual_termination_date=iso(TOMORROW))), person_on(TODAY, person()))
        == "EmployeeChanged"
    )


def test_a_leaver_with_a_rehire_ahead_comes_back_on_the_day() -> None:
    facts = (
        person("EX_EMP", end=TODAY, actual_termination_date=iso(date(2025, 1, 31)), hire_date=iso(LONG_AGO)),
        person("EMP", TOMORROW, hire_date=iso(TOMORROW)),
    )
    assert states(*facts) == ["leaver", "leaver", "employee"]
    assert (
        event_name(person_on(TODAY, *facts), person_on(TOMORROW, *facts)),
        person_on(TOMORROW, *facts).hire_date,
    ) == (
        "EmployeeRehired",
        iso(TOMORROW),
    )


def test_a_last_day_of_an_earlier_service_does_not_count_after_the_new_hire_date() -> None:
    fact = person(actual_termination_date="2025-01-31", hire_date=iso(TODAY))
    assert states(fact) == ["leaver", "employee", "employee"]
    assert [person_on(day, fact).termination_date for day in (YESTERDAY, TODAY)] == ["2025-01-31", ""]


def test_an_employee_whose_application_is_open_on_leaving_is_an_applicant() -> None:
    assert (
        person_on(TODAY, person("EMP_APL", actual_termination_date=iso(YESTERDAY)), application()).state == "applicant"
    )


def test_deleted_employee_produces_employee_terminated() -> None:
    assert event_name(person_on(TODAY, person(), assignment()), person_on(TODAY, assignment())) == "EmployeeTerminated"


def test_assignments_have_no_effect_until_their_person_arrives() -> None:
    assert person_on(TODAY, assignment(), application()).state == "unknown"
    assert person_on(TODAY, person(), assignment()).state == "employee"


# Slices


def test_name_change_applies_from_its_date() -> None:
    facts = (person(end=YESTERDAY), person(start=TODAY, last_name="Mockford"))
    assert [person_on(day, *facts).last_name for day in (YESTERDAY, TODAY)] == ["Placeholder", "Mockford"]
    assert event_name(person_on(YESTERDAY, *facts), person_on(TODAY, *facts)) == "EmployeeChanged"


def test_later_of_overlapping_assignment_slices_wins() -> None:
    facts = (person(), assignment(organisation_id="O1"), assignment(start=YESTERDAY, organisation_id="O2"))
    assert [(job.assignment_id, job.organisation_id) for job in person_on(TODAY, *facts).jobs] == [("8", "O2")]


def test_a_slice_that_ends_an_assignment_ends_it_although_the_one_before_is_open() -> None:
    ended = assignment(start=TODAY, user_assignment_status="Terminated", system_assignment_status="TERM_ASSIGN")
    assert person_on(TODAY, person(), assignment(), ended).jobs == ()


def test_an_end_dated_assignment_is_a_job_until_its_last_day() -> None:
    facts = (person(), assignment(end=TODAY), assignment("9"))
    assert [len(person_on(day, *facts).jobs) for day in (TODAY, TOMORROW)] == [2, 1]
    assert derive_person("1", facts, TODAY).due == TOMORROW


# Jobs


def test_main_job_comes_first_and_is_primary() -> None:
    facts = (person(), assignment("5"), assignment("6", primary_assignment="Y"), assignment("7", YESTERDAY))
    assert [(job.assignment_id, job.primary) for job in person_on(TODAY, *facts).jobs] == [
        ("6", True), ("5", False), ("7", False),
    ]  # fmt: skip
    assert [
        job.assignment_id for job in person_on(TODAY, person(), assignment("5"), assignment("7", YESTERDAY)).jobs
    ] == [
        "7",
        "5",
    ]


def test_job_has_manager_position_organisation_and_dates() -> None:
    fact = assignment(
        supervisor_person_id="2", supervisor_assignment_id="82", position_id="P1", organisation_id="O1",
        earliest_assignment_start="2019-05-01", assignment_end_date="2026-12-31",
    )  # fmt: skip
    derived = person_on(TODAY, person(), fact)
    job = derived.jobs[0]
    assert (job.manager_person_id, job.manager_assignment_id, derived.manager_person_id) == ("2", "82", "2")
    assert (job.position_id, job.organisation_id, job.start, job.end) == ("P1", "O1", "2019-05-01", "2026-12-31")


def test_a_job_began_with_its_first_slice_and_ends_with_its_last() -> None:
    facts = (person(), assignment(end=YESTERDAY), assignment(start=TODAY, end=date(2026, 5, 1)))
    assert [(job.start, job.end) for job in person_on(TODAY, *facts).jobs] == [(iso(LONG_AGO), "2026-05-01")]
    ended = assignment(start=date(2026, 5, 2), user_assignment_status="Terminated")
    assert [job.end for job in person_on(TODAY, *facts, ended).jobs] == ["2026-05-01"]


def test_applicants_and_leavers_have_no_jobs() -> None:
    assert person_on(TODAY, person("APL"), application()).jobs == ()
    assert person_on(TODAY, person("EX_EMP"), assignment()).jobs == ()


def test_job_name_is_the_fallback_for_an_unknown_position() -> None:
    derived = person_on(
        TODAY, person(), assignment(job_name="Nursing and Midwifery Registered|Staff Nurse", position_id="P1")
    )
    assert (derived.staff_group, derived.job_role) == ("Nursing and Midwifery Registered", "Staff Nurse")
    org_units: OrgUnits = {
        ("position", "P1"): OrgUnit(
            OrgUnitDetails(name="Ward sister", staff_group="N", job_role="S"), Version("B", 9, 1), None
        )
    }
    known = derive_person(
        "1", (person(), assignment(job_name="A|B", position_id="P1", position_name="x")), TODAY, org_units
    )
    assert (known.person.staff_group, known.person.job_role, known.person.position_name) == ("N", "S", "Ward sister")
    assert known.cause == events.Cause("feed", "B", 9)


def test_assignment_fields_needed_for_accounts_are_published() -> None:
    job = assignment(grade="XN05", payroll_name="Monthly", assignment_location_id="L1")
    derived = person_on(TODAY, person(date_of_birth="1990-01-15"), job)
    assert (derived.grade, derived.payroll, derived.location_id, derived.birth_date) == (
        "XN05",
        "Monthly",
        "L1",
        "1990-01-15",
    )


def test_ni_number_is_published_only_if_the_trust_needs_it() -> None:
    fact = person(ni_number="QQ123456C")
    assert person_on(TODAY, fact).ni_number == ""
    assert (
        derive_person("1", (fact,), TODAY, rules=DerivationRules(publish_ni_number=True)).person.ni_number
        == "QQ123456C"
    )


# Absence and secondment


@pytest.mark.parametrize(
    ("status", "paused"),
    [
        ("Out on External Secondment - Paid", True),
        ("Out on External Secondment \u2013 Unpaid", True),
        ("Maternity", True),
        ("Career Break", True),
        ("Internal Secondment", False),
        ("Acting Up", False),
    ],
)
def test_absent_employee_is_paused_and_stays_an_employee(status: str, paused: bool) -> None:
    derived = person_on(TODAY, person(), assignment(user_assignment_status=status))
    assert (derived.state, derived.paused, [job.paused for job in derived.jobs]) == ("employee", paused, [paused])


def test_someone_away_from_one_job_may_be_at_work_in_another() -> None:
    away = assignment("5", user_assignment_status="Maternity", primary_assignment="Y")
    derived = person_on(TODAY, person(), away, assignment("6"))
    assert (derived.paused, [job.paused for job in derived.jobs]) == (True, [True, False])


@pytest.mark.parametrize("kind", ["OTHER", "SECONDEE"])
def test_a_secondee_from_elsewhere_is_an_employee(kind: str) -> None:
    assert person_on(TODAY, person(kind, user_person_type="Secondee.Ex-Applicant")).state == "employee"


@pytest.mark.parametrize(("kind", "state"), [("EX_EMP", "leaver"), ("APL", "out_of_scope"), ("EX_APL", "out_of_scope")])
def test_secondee_who_left_or_only_applied_is_not_an_employee(kind: str, state: str) -> None:
    assert person_on(TODAY, person(kind, user_person_type="Secondee")).state == state
