"""What a learner keeps and receives around a reset: their work towards the renewal, a message and a certificate."""

import pytest

from tests.acceptance.moodle.real_site import wants_real_site
from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to, show, train
from tests.acceptance.trust import FIRE, account

RESUMABLE = ("quiz", "scorm", "h5p", "lesson", "workbook")


def begin(trust, person, *names):
    for name in names:
        trust.lms.begin_work(account(person), COURSE, name)


def finish(trust, person, *names):
    numbers = [trust.lms.finish_work(account(person), COURSE, name) for name in names]
    trust.lms.run_moodle_cron()
    return numbers


@pytest.mark.parametrize("has_recompletion", [False, True])
def test_unfinished_work_stays_as_the_first_attempt_and_renews(trust, has_recompletion):
    add_course(trust, *RESUMABLE)
    if has_recompletion:
        trust.lms.enable_recompletion(COURSE)
    (person,) = add_trained(trust, 1, *RESUMABLE)
    first = trust.clock.today()
    go_to(trust, 334)
    begin(trust, person, *RESUMABLE)

    second = go_to(trust, 337)
    trust.lms.unlock_activities(COURSE)  # Moodle would now count any old work that was left
    assert show(trust, person) == [None]

    assert finish(trust, person, *RESUMABLE) == [1] * 5
    trust.run_nights(2)
    assert (show(trust, person), trust.esr.days(person, FIRE)) == ([second], [first, second])


@pytest.mark.skipif(not wants_real_site(), reason="Only a real Moodle site has pages.")
def test_learner_whose_work_awaits_marking_is_not_told_to_start_again(trust):
    add_course(trust, "workbook")
    waiter, failer, _ = people = add_trained(trust, 3, "workbook")
    go_to(trust, 334)
    begin(trust, waiter, "workbook")
    train(trust, failer, "workbook", is_pass=False)
    go_to(trust, 337)

    notices = [trust.lms.act("read_notice", user=account(person), course=COURSE) for person in people]

    assert ["take this course again" in notice for notice in notices] == [False, True, True]
    assert "waiting to be marked" in notices[0]


def test_old_work_is_put_back_exactly_before_the_work_that_stayed(trust):
    add_course(trust, *RESUMABLE)
    starter, passer = people = add_trained(trust, 2, *RESUMABLE)
    go_to(trust, 334)
    begin(trust, starter, *RESUMABLE)
    train(trust, passer, "quiz", "scorm", "h5p", "lesson")
    work = trust.lms.list_work()

    go_to(trust, 337)
    assert show(trust, *people) == [None, None]
    for person in people:
        trust.lms.put_work_back(account(person), COURSE)
    assert trust.lms.list_work() ^ work == set()
    assert trust.lms.list_archived_work() == set()

    trust.lms.reset_by_hand(account(starter), COURSE)
    go_to(trust, 338)
    assert finish(trust, starter, "quiz") == [1]
    trust.lms.put_work_back(account(starter), COURSE)
    assert finish(trust, starter, *RESUMABLE[1:]) == [2, 2, 2, 1]
    go_to(trust, 339)
    assert show(trust, starter) == [trust.ago(-338)]


def test_recent_mark_and_pass_count_towards_the_total_but_a_stale_attempt_goes(trust):
    names = ("practical in gradebook", "quiz", "scorm")
    add_course(trust, *names)
    (person,) = add_trained(trust, 1, *names)
    first = trust.clock.today()
    go_to(trust, 20)
    begin(trust, person, "scorm")
    go_to(trust, 334)
    train(trust, person, "practical in gradebook", "quiz")

    second = go_to(trust, 337)
    assert (finish(trust, person, "scorm"), show(trust, person)) == ([0], [None])
    assert [row for row in trust.lms.list_archived_work() if "'81.0" in row.values] == []  # the new mark

    train(trust, person, "scorm")
    trust.run_nights(2)
    assert trust.esr.days(person, FIRE) == [first, second]


def test_learner_is_notified_of_a_reset_once_if_the_site_wants_that(trust):
    add_course(trust, "page")
    _, person, suspended = add_trained(trust, 3, "page")
    go_to(trust, 337)
    assert list_notified(trust) == []

    trust.lms.enable_reset_message()
    trust.lms.edit_account(account(suspended), suspended=True)
    for learner in (person, person, suspended):
        trust.lms.put_work_back(account(learner), COURSE)
        trust.lms.reset_by_hand(account(learner), COURSE)
    go_to(trust, 338)

    assert list_notified(trust) == [trust.lms.account(account(person)).email]


def list_notified(trust):
    return [email.address for email in trust.lms.emails() if "take this course again" in email.subject]


def test_only_a_renewal_in_a_managed_account_replaces_the_certificate(trust):
    add_course(trust, "quiz")
    early, late, idle = people = add_trained(trust, 3, "quiz")
    outsider = trust.lms.add_account("volunteer")
    trust.lms.assign(outsider, COURSE)
    trust.lms.train(outsider, COURSE, "quiz")
    users = [*map(account, people), outsider]
    old = [trust.lms.open_certificate(user, COURSE) for user in users]

    before = go_to(trust, 323)
    train(trust, early, "quiz")
    trust.lms.train(outsider, COURSE, "quiz")
    after = go_to(trust, 340)
    train(trust, late, "quiz")
    train(trust, idle, "quiz", is_pass=False)

    new = [trust.lms.open_certificate(user, COURSE) for user in users]
    assert ([issue.day for issue in new[:2]], new[2:]) == ([before, after], old[2:])
    assert len({issue.code for issue in old + new}) == 6

    trust.lms.remove(account(late), COURSE, after)
    go_to(trust, 700)
    assert [trust.lms.open_certificate(user, COURSE) for user in users[:2]] == [new[0], old[1]]
    assert any(old[0].code in row.values for row in trust.lms.list_archived_work())
