"""Moodle's privacy requests and retention periods reach archived work, and change nothing in ESR."""

import json
from itertools import product

import pytest

from tests.acceptance.moodle.real_site import wants_real_site
from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to, show, train
from tests.acceptance.trust import FIRE, account

pytestmark = pytest.mark.skipif(not wants_real_site(), reason="Only a real Moodle site has the privacy tools.")

ACTIVITIES = ("quiz", "workbook")
REMARKS = ("rubric", "guide", "comment", "history", "answer")


def act(trust, step, person=None, **values):
    user = {"user": account(person)} if person else {}
    return json.loads(trust.lms.act("privacy", course=COURSE, step=step, values=values, **user).splitlines()[-1])


def add_archived(trust, *names):
    """Return employees whose work has been reset. Each one's remarks start with a name."""
    add_course(trust, *ACTIVITIES)
    people = add_trained(trust, len(names), *ACTIVITIES)
    for person, name in zip(people, names, strict=True):
        act(trust, "add remarks", person, text=name)
    trust.run_nights()
    go_to(trust, 340)
    for person, activity in product(people, ACTIVITIES):
        act(trust, "open activity", person, name=activity)
    assert show(trust, *people) == [None] * len(people)
    return people


def list_remarks(trust, name):
    return {remark for remark in REMARKS if act(trust, "find texts", text=f"{name} {remark}")}


def has_rows(trust, person):
    return {table for table, count in act(trust, "count rows", person).items() if count}


def run_everything(trust):
    trust.lms.run_moodle_cron()
    trust.lms.run_cron()
    trust.run_nights(2)


def test_every_table_of_users_data_is_described(trust):
    add_course(trust, "page")
    assert act(trust, "list undescribed") == []


def test_remarks_on_archived_work_are_exported_and_erased(trust):
    erased, _ = add_archived(trust, "Erased", "Other")

    export = act(trust, "export", erased)
    assert [remark for remark in REMARKS if f"Erased {remark}" not in export] == []
    assert '"result":' in export
    assert "Other rubric" not in export

    act(trust, "erase", erased)
    assert (act(trust, "find texts", text="Erased "), list_remarks(trust, "Other")) == ([], set(REMARKS))


@pytest.mark.parametrize("role", ["", "student"])
def test_retention_of_an_activity_purges_only_its_work(trust, role):
    learner, renewed, assessor = add_archived(trust, "Learner", "Renewed", "Assessor")
    act(trust, "give role", assessor, role="teacher")
    train(trust, renewed, *ACTIVITIES)
    trust.run_nights(2)
    assert all(show(trust, renewed))
    results, sent = act(trust, "count rows", learner)["result"], trust.received_by_esr()

    act(trust, "expire", activity="workbook", role=role)

    # The gradebook, which has the history, is the course's.
    assert list_remarks(trust, "Learner") == {"history", "answer"}
    assert list_remarks(trust, "Assessor") == (set(REMARKS) if role else {"history", "answer"})
    archived = act(trust, "list archived", learner)
    assert ("quiz_attempts" in archived, "assign_submission" in archived) == (True, False)
    assert 0 < act(trust, "count rows", learner)["result"] < results
    trust.lms.put_work_back(account(learner), COURSE)
    run_everything(trust)
    assert (list_remarks(trust, "Learner"), trust.received_by_esr()) == ({"history", "answer"}, sent)
    assert all(show(trust, learner, renewed))


@pytest.mark.parametrize("role", ["", "student"])
def test_retention_of_a_course_withdraws_nothing_and_nothing_returns(trust, role):
    archived, renewed, assessor = add_archived(trust, "Archived", "Renewed", "Assessor")
    act(trust, "give role", assessor, role="teacher")
    train(trust, renewed, *ACTIVITIES)
    copied = trust.employ()
    trust.esr.add(copied, FIRE, trust.clock.today())
    trust.run_nights(2)
    purged = [archived, renewed, copied]
    assert [bool(day) for day in show(trust, *purged)] == [False, True, True]
    sent, valid = trust.received_by_esr(), trust.compliance()

    act(trust, "expire", role=role)
    run_everything(trust)
    assert (trust.received_by_esr(), trust.compliance()) == (sent, valid)
    trust.lms.set_period(COURSE, 24, renewal_days=30)  # This would put archived work back.
    trust.run("reconciliation run", "--json", code=None)
    run_everything(trust)

    assert [has_rows(trust, person) for person in purged] == [set()] * 3
    assert [trust.lms.completions(account(person), COURSE) for person in purged] == [set()] * 3
    assert not trust.lms.is_proficient(account(copied), COURSE)
    assert (list_remarks(trust, "Archived"), list_remarks(trust, "Renewed")) == (set(), set())
    assert list_remarks(trust, "Assessor") == (set(REMARKS) if role else set())
    assert ("WITHDRAWAL", None) not in trust.received_by_esr()
    assert {"completion-purged", "copy-purged"} <= {entry["code"] for entry in trust.run("reconciliation list")}
