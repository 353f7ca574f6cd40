"""Work that may have been a renewal is a miss, and one task for its course, until someone decides in Moodle."""

from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to
from tests.acceptance.trust import account
from tests.support.acceptance.moodle_steps import list_issues


def list_tasks(trust):
    return trust.run("tasks list", "--json")["tasks"]


def list_misses(trust):
    misses = trust.run("outcomes", "--json", "--outcome", "lms-training-reaches-esr")
    return sorted((miss["person_id"], miss["subject"], miss["cause"], miss["due"]) for miss in misses)


def mark_again(trust, count):
    """Return people who were assessed 300 days ago, and whose marks an assessor has saved again today."""
    add_course(trust, "practical")
    people = add_trained(trust, count, "practical")
    trust.run_nights(2)
    go_to(trust, 300)
    trust.run_nights()
    for person in people:
        trust.lms.mark_again(account(person), COURSE)
    return people


def test_marks_saved_again_are_one_task_until_each_is_confirmed_or_dismissed(trust):
    people = assessed, commented = mark_again(trust, 2)
    marked_on = trust.clock.today()
    sent = trust.received_by_esr()
    trust.run_nights()

    assert list_misses(trust) == [(person, COURSE, "renewal-uncounted", str(marked_on)) for person in people]
    (task,) = list_tasks(trust)
    assert (task["what"], task["owner"], task["people"]) == ("renewal-uncounted", "learning", 2)
    assert COURSE in task["text"]
    assert "same mark" in task["advice"]
    assert (trust.report["exit"], list_issues(trust)) == (0, {("renewal-uncounted", ""): 2})
    assert trust.received_by_esr() == sent

    trust.lms.dismiss_renewal(account(commented), COURSE)
    trust.run_nights()
    assert [(left["key"], left["person_id"]) for left in list_tasks(trust)] == [(task["key"], assessed)]
    assert trust.received_by_esr() == sent

    trust.lms.confirm_renewal(account(assessed), COURSE, marked_on)
    trust.run_nights()
    assert (list_tasks(trust), list_misses(trust), list_issues(trust)) == ([], [], {})
    assert trust.received_by_esr() == [*sent, ("NEW", marked_on)]
