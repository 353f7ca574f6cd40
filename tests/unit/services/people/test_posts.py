"""Posts from a staff list describe a person's work, and decide nothing else."""

from datetime import date

from services.people.derivation.restriction import Restriction
from services.people.derivation.result import DerivationRules
from services.people.domain import derive_person
from shared.config.people import PeopleSettings
from shared.facts import Fact, Version

ACTIVE = {"assignment_type": "E", "system_assignment_status": "ACTIVE_ASSIGN"}


def fact(entity, key, file_no, **data):
    return Fact("901", entity, key, str(file_no), "1", Version("file", file_no, 2), {"person_id": "1"} | data)


def person(**data):
    details = {"first_name": "Fern", "last_name": "Sampleton", "employee_number": "0042", "system_person_type": "EMP"}
    return fact("person", "1", 1, effective_start="2020-01-06", **details | data)


def row(day, key, ward, listed="42", **data):
    facts = ACTIVE | {"assignment_id": key, "assignment_number": key, "organisation_id": ward} | data
    return fact("post", key, day, listed_on=f"2026-03-{day}", listed_posts=listed, **facts)


def derive(facts, day=28, **options):
    return derive_person("1", facts, date(2026, 3, day), **options).person


def test_each_day_has_the_posts_of_its_list():
    both = "42\t42-2"
    facts = [person(), row(10, "42", "a", both), row(10, "42-2", "bank", both), row(20, "42", "b")]

    wards = {day: {job.organisation_id for job in derive(facts, day).jobs} for day in (1, 19, 20)}
    assert wards == {1: {"a", "bank"}, 19: {"a", "bank"}, 20: {"b"}}


def test_a_post_gets_its_zeros_back_has_no_invented_start_and_ends_with_the_employment():
    facts = [person(actual_termination_date="2026-03-20"), row(10, "42", "a")]

    [job] = derive(facts, 20).jobs
    assert (job.assignment_number, job.start, job.end) == ("0042", "", "2026-03-20")
    assert (derive(facts, 21).state, derive(facts, 21).organisation_id) == ("leaver", "")


def test_a_post_changes_neither_state_nor_scope():
    rules = DerivationRules(Restriction(PeopleSettings(exclude={"organisations": ["a"]})))
    ended = row(10, "42", "a", system_assignment_status="TERM_ASSIGN")

    assert derive([person(), row(10, "42", "a")], rules=rules).state == "employee"
    assert derive([person(leaves_with_last_assignment="Y"), ended]).state == "employee"
    assert derive([person(system_person_type="EX_EMP"), row(10, "42", "a")]).state == "leaver"


def test_a_row_adds_only_the_missing_facts_to_the_feeds_assignment():
    own = fact(
        "assignment", "77", 1, assignment_id="77", assignment_number="0042", effective_start="2020-01-06", **ACTIVE
    )
    added = {"listed": "42\t42-2", "added_facts": "organisation_id", "supervisor_person_id": "9"}

    [job] = derive([person(), own, row(10, "42", "a", **added), row(10, "42-2", "bank", **added)]).jobs
    assert (job.assignment_id, job.organisation_id, job.manager_person_id) == ("77", "a", "")
