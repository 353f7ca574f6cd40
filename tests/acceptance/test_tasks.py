"""Untidy data makes tasks and no alarm, and a task closes when its source is corrected."""

import pytest

from sandbox.esr import record_validation
from shared.config import WEEKDAYS
from tests.acceptance.established import establish, read_number
from tests.acceptance.trust import FIRE, add_years
from tests.support.acceptance.holds import WHY
from tests.support.notifications import run_mail_server

NO_ADDRESS = {"office_email": "", "contact_email": ""}


def start(trust, count=1):
    people = [trust.employ() for _ in range(count)]
    trust.run_nights()
    return people


def list_tasks(trust, *options):
    return trust.run("tasks list", *options, "--json")["tasks"]


def list_issues(trust):
    return [(issue["what"], issue["category"]) for issue in trust.report["trusts"][trust.vpd]["needs_somebody"]]


def test_a_task_is_set_aside_alone_and_closes_with_its_cause(trust):
    people = [trust.employ(), trust.employ()]
    for person in people:
        trust.esr.edit_person(person, **NO_ADDRESS)
    trust.run_nights()
    aside, other = list_tasks(trust, "--owner", "hr")
    trust.run("tasks set-aside", aside["key"], *WHY, "--json")
    trust.run_nights()
    assert (trust.report["exit"], list_issues(trust)) == (0, [("cannot-sign-in", "task")])
    assert [(task["key"], task["due"]) for task in list_tasks(trust)] == [(other["key"], other["due"])]

    trust.esr.edit_person(other["person_id"], office_email="own@trust.example")
    trust.run_nights()
    assert list_tasks(trust) == []
    trust.run("tasks set-aside", aside["key"], "--undo", *WHY, "--json")
    assert [task["key"] for task in list_tasks(trust)] == [aside["key"]]


def test_a_date_that_was_mistyped_in_the_lms_closes_when_it_is_corrected(trust):
    redated, removed, forgotten = people = start(trust, 3)
    mistyped = trust.ago(-365)
    for person in people:
        trust.lms.complete(trust.account(person), "FIRE", mistyped)
    trust.run_nights()
    assert [(task["person_id"], task["owner"]) for task in list_tasks(trust)] == [(p, "learning") for p in people]

    trust.lms.redate(trust.account(redated), "FIRE", mistyped, trust.ago(0))
    trust.lms.remove(trust.account(removed), "FIRE", mistyped)
    trust.run_nights()

    assert ([task["person_id"] for task in list_tasks(trust)], trust.report["exit"]) == ([forgotten], 0)
    assert all(file["adds_up"] for file in trust.report["trusts"][trust.vpd]["files"])


def test_training_that_esr_rejects_for_a_leaver_is_on_the_worklist(trust, monkeypatch):
    rejections = [record_validation.RecordResult("FAIL", "ERROR", code, "Not employed") for code in ("B211", "B203")]
    monkeypatch.setattr(record_validation.RecordLoader, "load_record", lambda *_: rejections.pop())
    entered, closed_by_hand = people = start(trust, 2)
    day = trust.clock.today()
    for person in people:
        trust.lms.complete(trust.account(person), "FIRE", day)
        trust.esr.terminate(person, day)
    trust.run_nights(2)
    entries = {entry["person_id"]: entry for entry in trust.run("completions worklist", "--json")}
    assert [(entries[person]["action"], entries[person]["new_date_from"]) for person in people] == [
        ("add", str(day))
    ] * 2
    (task,) = list_tasks(trust)
    assert (task["what"], task["number"], task["page"]) == ("esr-worklist", 2, "worklist")
    trust.run_nights()
    assert [(later["key"], later["since"]) for later in list_tasks(trust)] == [(task["key"], task["since"])]

    trust.esr.add(entered, FIRE, day)
    trust.run("completions done", "--reference", entries[closed_by_hand]["reference"], *WHY, "--json")
    trust.run_nights()
    assert (trust.run("completions worklist", "--json"), list_tasks(trust)) == ([], [])


@pytest.mark.own_bridge
def test_leavers_rejected_training_is_no_miss_once_their_new_record_has_newer(trust):
    trust.esr.reject_leavers()
    (doctor,) = start(trust)
    account = trust.account(doctor)
    trust.lms.complete(account, "FIRE", trust.clock.today())
    trust.esr.terminate(doctor, trust.clock.today())
    trust.run_nights(2)
    assert [task["what"] for task in list_tasks(trust)] == ["esr-worklist"]

    trust.esr.add_employee(trust.clock.today(), same_person_as=doctor)
    trust.run_nights()
    trust.lms.complete(account, "FIRE", trust.clock.today())
    trust.run_nights(2)
    assert (trust.run("reports outcomes", "--json"), list_tasks(trust)) == ([], [])


@pytest.mark.own_bridge
def test_an_owner_hears_of_a_new_task_once_and_again_on_the_first_day(trust):
    with run_mail_server() as mailbox:
        trust.console_settings["mail"] = mailbox.settings
        trust.settings["notify"] = [{"mail": ["hr@trust.example"], "tasks": ["hr"], "alerts": [], "summary": ""}]
        starter = trust.esr.add_applicant(trust.ago(-3))
        trust.esr.edit_person(starter, **NO_ADDRESS)
        start(trust)
        (task,) = list_tasks(trust)
        trust.run_nights(2)
    assert task["consequence"] == f"starts on {trust.ago(-3):%A}, and cannot sign in"
    assert [mail["Subject"].partition(": ")[2] for _, mail in mailbox.mails] == [
        "1 task (1 new)",
        "1 task (1 due today)",
    ]
    sent = "".join(mail.get_content() for _, mail in mailbox.mails)
    assert (starter in sent, trust.esr.details(starter)["last_name"] in sent) == (False, False)


def test_a_resend_does_not_end_the_incident_of_an_esr_that_does_not_answer(trust):
    trust.settings |= {"calendar": {"days": list(WEEKDAYS), "latest": "05:00"}, "completions": {"resend_after_days": 1}}
    (person,) = start(trust)
    trust.lms.complete(trust.account(person), "FIRE", trust.ago(0))
    trust.run_nights()
    trust.run_nights(2, esr_runs=False)
    assert [change for change, _ in trust.received_by_esr()] == ["NEW", "RESEND"]
    assert ("answers-overdue", "incident") in list_issues(trust)


def test_hr_is_told_the_name_of_a_starter_whose_only_record_failed(trust):
    start(trust)
    starter = trust.esr.add_employee(trust.ago(-2))
    trust.esr.edit_person(starter, hire_date="20260231")
    trust.run_nights()
    details = trust.esr.details(starter)
    (masked,), (revealed,) = list_tasks(trust), list_tasks(trust, "--reveal")
    assert not masked.keys() & {"name", "employee_number"}
    assert revealed["name"] == f"{details['first_name']} {details['last_name']}"
    assert revealed["employee_number"] == details["employee_number"]


def test_a_linked_account_with_a_placeholder_address_is_a_task(trust):
    person, *_ = establish(trust)
    trust.esr.edit_person(person, **NO_ADDRESS)
    trust.lms.edit_account(trust.lms.account(read_number(trust, person)).id, email="someone@no-mail.invalid")
    trust.run_nights(2)
    assert [(task["person_id"], task["consequence"]) for task in list_tasks(trust)] == [(person, "cannot sign in")]


@pytest.mark.parametrize("is_hired", [True, False])
def test_a_returners_earlier_training_is_on_the_worklist_and_is_no_miss_of_the_lms(trust, is_hired):
    (leaver,) = start(trust)
    trust.esr.add(leaver, FIRE, trust.ago(100))
    trust.esr.terminate(leaver, trust.ago(0))
    trust.run_nights()
    if is_hired:
        trust.esr.add_employee(trust.ago(-1), same_person_as=leaver)
    else:
        trust.esr.add_applicant(trust.ago(-20), same_person_as=leaver)
    trust.run_nights(4)
    assert [task["what"] for task in list_tasks(trust)] == ["esr-worklist"]
    assert trust.run("reports outcomes", "--json") == []


def test_a_correction_that_esr_rejects_for_a_leaver_is_on_the_worklist(trust):
    trust.esr.reject_leavers()
    earlier, later = start(trust, 2)
    wrong, right = trust.ago(10), {earlier: trust.ago(40), later: trust.ago(2)}
    for person in right:
        trust.lms.complete(trust.account(person), "FIRE", wrong)
    trust.run_nights(2)

    for person, day in right.items():
        trust.esr.terminate(person, trust.ago(1))
        trust.lms.redate(trust.account(person), "FIRE", wrong, day)
    trust.run_nights(2)
    entries = trust.run("completions worklist", "--json")
    assert sorted(
        (entry["person_id"], entry["action"], entry["date_from"], entry["new_date_from"]) for entry in entries
    ) == [(person, "change", str(wrong), str(day)) for person, day in right.items()]
    trust.run_nights(8)  # by then, a record that ESR keeps is otherwise a difference
    assert [task["what"] for task in list_tasks(trust)] == ["esr-worklist"]

    for person, day in right.items():
        (element,) = trust.esr.elements(person, FIRE)
        trust.esr.edit(element, date_from=day, date_to=add_years(day, 2))
    trust.run_nights()

    assert list_tasks(trust) == []
