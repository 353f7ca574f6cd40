"""The services understand the records that a profile translates ESR's lines into."""

from datetime import date

import pytest

from services.competency.training.derivation import record_parsing as training
from services.competency.training.translation.domain import Catalogue, Definition, decide
from services.people import record_parsing as people
from services.people.derivation.minimisation import minimise
from services.people.domain import derive_person
from shared import records
from shared.esr import read_records
from shared.esr.translation.vocabulary import FROM_ESR
from shared.messaging.message import Message
from shared.messaging.topology import RECORDS, Topology
from tests.support.profiles import (
    LEAVING_ON_ASSIGNMENTS,
    NAMED_ACHIEVEMENTS,
    build_feed,
    build_person,
    load_example,
    load_text,
    vary_example,
)

SERVICES = {"people": people, "competency": training}
LEAVER_LINE = """
kinds: {GOC: {records: [PRA, PRD, CDA, CDD, CMA, CMD, LVR]}}
records: {LVR: [record_type F(3) M, person_id X(9) M, actual_termination_date D O, contact_email X(40) O]}
meaning: {LVR: person.detail}
"""


def sort_out(routing, fields, number=1):
    body = records.encode(fields)
    message = Message(exchange="", type=routing, message_id="", vpd="901", body=body, file="F", file_no=number, line=2)
    service = SERVICES[FROM_ESR[routing].service]
    return records.sort_out([message], service.parse_fact, service.parse_deletion)


def load_facts(profile, *lines):
    """Return the facts that are left after a file for each line."""
    facts = {}
    for number, line in enumerate(lines, start=1):
        name, content = build_feed(line, number=number)
        (record,) = read_records(content, profile, name=name)
        batch = sort_out(record.routing, record.fields, number)
        assert batch.faulty == []
        training.add_named_deletions(batch)
        facts |= {fact.identity: fact for _, fact in batch.facts}
    return list(facts.values())


def derive(profile, *lines):
    return derive_person("9001", load_facts(profile, *lines), date(2026, 3, 9)).person


@pytest.mark.parametrize("routing", [name for name, record in FROM_ESR.items() if record.service in SERVICES])
def test_the_declared_needs_are_all_that_a_service_needs(routing):
    record = FROM_ESR[routing]
    defaults = {name: fact.default for name, fact in record.facts.items() if fact.default}
    needed = {need[0]: "2026-01-01" for need in record.needs}
    assert sort_out(routing, defaults | needed).faulty == []


@pytest.mark.parametrize(
    ("kind", "status", "state"),
    [
        ("APL", "Offered Post Conditional", "applicant"),
        ("APL", "Shortlisted", "out_of_scope"),
        ("EX_APL", "Offer Accepted", "out_of_scope"),
        ("EX_EMP_APL", "Offer Accepted", "applicant"),
        ("EX_EMP", "Offer Accepted", "leaver"),
    ],
)
def test_an_applicant_s_status_may_be_on_the_person(kind, status, state):
    assert derive(load_example(), build_person("20260202", kind, status)).state == state


def test_without_any_status_an_applicant_counts_because_esr_sent_them():
    profile = load_text(vary_example().replace("applicant_status X(80) O", "spare X(80) I"))
    assert derive(profile, build_person("20260202", "APL")).state == "applicant"
    assert derive(profile, build_person(kind="OTHER")).state == "out_of_scope"


def test_a_current_state_replaces_a_later_start():
    leaver = build_person("20260301", "EX_EMP", left="20260228")
    reinstated = build_person().replace("20200106~~", "20200106~20260228~")
    assert derive(load_example(), leaver, reinstated).state == "leaver"
    assert derive(load_example("abilities: {feed: current_state}"), leaver, reinstated).state == "employee"


def test_a_detail_adds_to_its_person_in_either_order_and_a_blank_takes_it_back():
    profile, left = load_example(LEAVER_LINE), "LVR~9001~20260228~"
    assert derive(profile, left, build_person()).state == derive(profile, build_person(), left).state == "leaver"
    assert derive(profile, build_person(), left, "LVR~9001~~").state == "employee"


ENDED = "1~20200106~20260228~ACTIVE_ASSIGN"


@pytest.mark.parametrize(
    ("posts", "state", "last_day", "jobs"),
    [
        ([], "employee", "", []),
        ([ENDED], "leaver", "2026-02-28", []),
        (["1~20260301~~TERM_ASSIGN"], "leaver", "2026-02-28", []),
        (["1~20200106~20260309~ACTIVE_ASSIGN"], "employee", "2026-03-09", ["1"]),
        ([ENDED, "2~20260301~~ACTIVE_ASSIGN"], "employee", "", ["2"]),
        (["2~20190101~~ACTIVE_ASSIGN", ENDED], "employee", "", ["2"]),
        ([ENDED, "2~20260401~~ACTIVE_ASSIGN"], "employee", "", []),
        ([ENDED, "1~20200106~~ACTIVE_ASSIGN"], "employee", "", ["1"]),
    ],
)
def test_a_person_may_leave_with_their_last_assignment(posts, state, last_day, jobs):
    lines = [f"ASG~9001~{post}" for post in posts]
    person = derive(load_example(LEAVING_ON_ASSIGNMENTS), "PRA~9001~Sampleton", *lines)
    assert (person.state, person.termination_date, [job.assignment_id for job in person.jobs]) == (
        state,
        last_day,
        jobs,
    )


@pytest.mark.parametrize(
    ("lines", "expiries"),
    [
        (["CMA~9001~New~20260101~20260201"], ["2026-02-01"]),
        (["CMD~9001~New~20260101"], []),
        (["CMD~9001~New~20260101", "CMA~9001~New~20260101~20260201"], ["2026-02-01"]),
        (["CMD~9001~New~20250101"], ["2027-01-01"]),
        (["CMD~9001~Another~20260101"], ["2027-01-01"]),
    ],
)
def test_the_last_line_about_an_achievement_counts_under_any_name_of_its_competence(lines, expiries):
    facts = load_facts(load_example(NAMED_ACHIEVEMENTS), "CMA~9001~Old~20260101~20270101", *lines)
    renamed = Definition(competence_id="6", competence_name="New", date_from=date.min, earlier_names=("Old",))
    decisions = decide(True, facts, Catalogue({"6": renamed}), {}).values()
    assert [decision.expires_on for decision in decisions] == expiries
    assert all(decision.key.startswith(facts[0].key) for decision in decisions)


def test_a_detail_is_minimised_too():
    (fact,) = load_facts(load_example(LEAVER_LINE), "LVR~9001~20260228~fern@home.example")
    assert set(minimise(fact.entity, fact.data)) == {"person_id", "actual_termination_date", "is_minimised"}


def test_one_line_gives_a_person_and_their_assignment():
    profile = load_example("""
meaning:
  PRA: [{record: assignment, facts: {assignment_id: employee_number, position_name: {constant: Nurse}}}, person]
""")
    person = derive(profile, build_person())
    assert (person.last_name, [job.position_name for job in person.jobs]) == ("Sampleton", ["Nurse"])


def test_a_line_is_stored_whole_or_not_at_all():
    fields = {"also": "location.upsert", "location.upsert:location_id": "1", "position_id": "2"}
    batch = sort_out("position.upsert", fields)
    assert (batch.facts, len(batch.faulty)) == ([], 1)


@pytest.mark.parametrize("routing", FROM_ESR)
def test_every_record_is_routed_to_its_service(routing):
    queues = Topology().routes(RECORDS, routing)

    assert FROM_ESR[routing].service in {queue.partition(".")[0] for queue in queues}
