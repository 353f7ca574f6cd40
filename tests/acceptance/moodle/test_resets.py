"""A reset is seen first, touches only the criteria in managed accounts, and keeps the work that it takes out."""

from datetime import timedelta

from tests.acceptance.established import LINK_BY_NUMBER, add_old_account
from tests.acceptance.trust import FIRE, add_years
from tests.support.acceptance.holds import decide, list_holds
from tests.support.acceptance.moodle_steps import list_issues, skip_to
from tests.support.acceptance.plans import WHY, apply, list_items

COURSE = "QUIZ"
EXPIRED = 800
"""Days ago. The course's period is two years."""


def add_course(trust, quizzes=1, months=24):
    trust.lms.add_assessed_course(COURSE, quizzes)
    if months:
        trust.lms.run_set_up({COURSE: months})
    trust.settings |= {"mappings": [{"competence_id": FIRE, "certification": COURSE}], "accounts": LINK_BY_NUMBER}


def add_learner(trust, days_ago, quizzes=1):
    """Return the person ID and user id of an employee who passed the course before the bridge came."""
    person = trust.employ()
    user = add_old_account(trust, person)
    for number in range(1, quizzes + 1):
        trust.lms.attempt(user, COURSE, f"quiz {number}", trust.ago(days_ago))
    return person, user


def do_other_work(trust, user):
    trust.lms.attempt(user, COURSE, "survey", trust.ago(EXPIRED))
    trust.lms.attempt(user, COURSE, "practice", trust.ago(EXPIRED))
    trust.lms.enter_mark(user, COURSE)


def show(trust, *users):
    return [trust.lms.certified_on(user, COURSE) for user in users]


def test_resets_are_planned_begin_with_the_training_stage_and_are_rolled_back(trust):
    add_course(trust, months=0)
    learners = [add_learner(trust, EXPIRED) for _ in range(11)]  # more than a night's limit
    (_, valid), outsider = add_learner(trust, 100), trust.lms.add_account("volunteer")
    mover, moved = add_learner(trust, EXPIRED)
    trust.esr.add(mover, FIRE, trust.ago(30))
    trust.lms.attempt(outsider, COURSE, "quiz 1", trust.ago(EXPIRED))
    trust.settings["mode"] = "plan"
    work = trust.lms.list_work()

    assert trust.lms.run_set_up({COURSE: 24}, confirms=True) == 13
    trust.run_nights()
    plan = trust.run("go-live plan", "--json")
    apply(trust, "accounts")
    trust.lms.run_cron()

    assert trust.lms.list_work() == work
    assert list_items(plan, "reset", "person_id", "subject") == sorted((person, COURSE) for person, _ in learners)

    apply(trust, "training")
    trust.lms.run_cron()

    assert show(trust, *(user for _, user in learners)) == [None] * 11
    assert show(trust, valid, moved, outsider) == [trust.ago(100), trust.ago(30), trust.ago(EXPIRED)]

    trust.run("go-live rollback", "--stage", "training", *WHY)
    trust.lms.run_cron()

    assert (trust.lms.list_work(), trust.lms.list_archived_work()) == (work, set())
    assert show(trust, learners[0][1], moved) == [trust.ago(EXPIRED)] * 2


def test_only_the_criteria_are_reset_and_the_course_can_be_taken_again(trust):
    add_course(trust)
    person, user = add_learner(trust, EXPIRED)
    criteria = trust.lms.list_work()
    do_other_work(trust, user)
    others = trust.lms.list_work() - criteria
    trust.run_nights()

    trust.lms.run_cron()

    assert trust.lms.list_work() == others | answers(criteria)
    assert trust.lms.list_archived_work() >= criteria - answers(criteria)

    trust.lms.attempt(user, COURSE, "quiz 1", trust.first_day, is_pass=False)
    assert show(trust, user) == [None]
    trust.lms.attempt(user, COURSE, "quiz 1", trust.first_day)
    trust.run_nights(2)

    assert (show(trust, user), trust.esr.days(person, FIRE)[-1]) == ([trust.first_day], trust.first_day)


def answers(rows):
    """Return the answers of quiz attempts, which stay in their tables while the attempt is archived."""
    return {row for row in rows if row.table.startswith("question_")}


def test_copy_with_a_mistyped_end_leaves_the_learners_own_completion_alone(trust):
    add_course(trust)
    (person, user), day = add_learner(trust, 100), trust.ago(100)
    trust.run_nights()
    work = trust.lms.list_work()

    element = trust.esr.add(person, FIRE, trust.ago(10), trust.ago(-4))
    trust.run_nights()
    assert trust.lms.record(user, COURSE).expires_on == add_years(day, 2)
    skip_to(trust, trust.ago(-6))
    assert (show(trust, user), trust.lms.list_work()) == ([day], work)

    trust.esr.delete(element)
    trust.run_nights()
    trust.lms.run_cron()
    assert (show(trust, user), trust.lms.list_work()) == ([day], work)
    assert trust.valid_until(person, FIRE) == add_years(day, 2)


def test_more_renewal_days_show_the_true_number_and_many_resets_wait(trust):
    add_course(trust)
    users = [add_learner(trust, 600)[1] for _ in range(11)]
    _, unaffected = add_learner(trust, 100)
    trust.run_nights()
    work = trust.lms.list_work()

    assert trust.lms.run_set_up({}, 180) == 11
    trust.lms.run_cron()
    trust.run_nights()
    assert (trust.lms.list_work(), list_issues(trust)) == (work, {})

    assert trust.lms.run_set_up({}, 180, confirms=True) == 11
    trust.lms.run_cron()
    trust.lms.reset_by_hand(users[0], COURSE)  # the rest are now within the limit
    trust.lms.run_cron()
    trust.run_nights()
    assert show(trust, *users) == [None] + [trust.ago(600)] * 10
    assert list_issues(trust) == {("lms-unhealthy", "resets-waiting"): 10}

    trust.lms.approve_resets()
    trust.lms.run_cron()
    trust.run_nights()
    assert (show(trust, *users, unaffected), list_issues(trust)) == ([None] * 11 + [trust.ago(100)], {})

    trust.lms.run_set_up({}, 30)
    trust.lms.run_cron()
    assert (show(trust, *users), trust.lms.list_work()) == ([trust.ago(600)] * 11, work)


def test_waiting_resets_are_approved_through_the_bridge(trust):
    add_course(trust)
    people, users = zip(*(add_learner(trust, 600) for _ in range(11)), strict=True)
    trust.run_nights()
    trust.lms.run_set_up({}, 180, confirms=True)
    trust.lms.run_cron()
    trust.run_nights()
    hold = list_holds(trust)["resets"]
    assert hold["count"] == 11

    decide(trust, "reject", hold, "--only", people[1])
    decide(trust, "approve", hold, "--only", people[0])
    trust.lms.run_cron()
    assert show(trust, *users) == [None] + [trust.ago(600)] * 10

    trust.run_nights()
    trust.lms.run_cron()
    assert show(trust, *users) == [None] + [trust.ago(600)] * 10
    assert decide(trust, "approve", list_holds(trust)["resets"])["decided"] == 9
    decide(trust, "approve", list_holds(trust)["resets"], "--only", people[1])
    trust.lms.run_cron()
    trust.run_nights()
    assert (show(trust, *users), list_issues(trust), list_holds(trust)) == ([None] * 11, {}, {})


def test_quiz_that_is_passed_again_before_the_reset_is_a_renewal(trust):
    add_course(trust)
    (person, user), (_, practiser), (_, failer) = (add_learner(trust, 684) for _ in range(3))
    trust.lms.run_set_up({}, 30)
    trust.lms.attempt(practiser, COURSE, "quiz 1", trust.ago(680))
    trust.run_nights(2)

    trust.lms.attempt(user, COURSE, "quiz 1", trust.first_day)
    trust.lms.attempt(failer, COURSE, "quiz 1", trust.first_day, is_pass=False)
    trust.run_nights(2)
    skip_to(trust, trust.ago(-20))
    trust.run_nights()

    assert show(trust, user, practiser, failer) == [trust.first_day, None, None]
    assert trust.received_by_esr()[3:] == [("NEW", trust.first_day)]
    assert trust.valid_until(person, FIRE) == add_years(trust.first_day, 2)


def test_one_of_two_quizzes_passed_again_is_no_renewal_but_need_not_be_repeated(trust):
    add_course(trust, quizzes=2)
    _, user = add_learner(trust, 725, quizzes=2)
    trust.run_nights()

    trust.lms.attempt(user, COURSE, "quiz 1", trust.first_day)
    skip_to(trust, day := trust.ago(-10))
    trust.lms.run_moodle_cron()
    assert show(trust, user) == [None]

    trust.lms.attempt(user, COURSE, "quiz 2", day)
    assert show(trust, user) == [day]


def test_manager_puts_work_back_and_newer_work_is_archived_in_its_place(trust):
    add_course(trust)
    _, user = add_learner(trust, EXPIRED)
    trust.run_nights()
    work = trust.lms.list_work()
    trust.lms.run_cron()
    trust.lms.attempt(user, COURSE, "quiz 1", trust.first_day, is_pass=False)
    newer = trust.lms.list_work() - work

    trust.lms.put_work_back(user, COURSE)
    trust.lms.run_cron()

    assert (show(trust, user), trust.lms.list_work()) == ([trust.ago(EXPIRED)], work | answers(newer))
    assert trust.lms.list_archived_work() >= newer - answers(newer)


def test_work_stays_archived_when_its_quiz_has_changed(trust):
    add_course(trust)
    _, user = add_learner(trust, EXPIRED)
    trust.run_nights()
    trust.lms.run_cron()
    archived = trust.lms.list_archived_work()

    trust.lms.add_question(COURSE)
    trust.lms.run_set_up({COURSE: 36})
    trust.lms.run_cron()

    assert (show(trust, user), trust.lms.list_archived_work()) == ([trust.ago(EXPIRED)], archived)


def test_period_follows_the_idnumber_to_a_copy_of_the_course(trust):
    add_course(trust)
    person = trust.employ()
    user = add_old_account(trust, person)
    trust.run_nights()

    trust.lms.copy_course(COURSE)
    trust.lms.attempt(user, COURSE, "quiz 1", trust.first_day)
    trust.run_nights()

    assert (trust.lms.record(user, COURSE).expires_on, list_issues(trust)) == (add_years(trust.first_day, 2), {})
    skip_to(trust, add_years(trust.first_day, 2) + timedelta(days=1))
    assert show(trust, user) == [None]


def test_training_from_esr_comes_back_after_an_administrator_resets_the_course(trust):
    add_course(trust)
    person = trust.employ()
    user = add_old_account(trust, person)
    trust.esr.add(person, FIRE, trust.ago(200))
    trust.run_nights()

    trust.lms.reset_whole_course(COURSE)
    assert show(trust, user) == [None]
    trust.run_nights()

    assert (show(trust, user), trust.received_by_esr(), list_issues(trust)) == ([trust.ago(200)], [], {})


def test_no_row_of_work_is_lost_from_install_to_rollback(trust):
    trust.lms.uninstall()
    add_course(trust, months=0)
    learners = [add_learner(trust, days) for days in (EXPIRED, EXPIRED, 600, 500, 100)]
    (_, idle), (_, retaker), (_, starter), (mover, _), _ = learners
    trust.lms.attempt(trust.lms.add_account("volunteer"), COURSE, "quiz 1", trust.ago(EXPIRED))
    for _, user in learners[:3]:
        do_other_work(trust, user)
    trust.esr.add(mover, FIRE, trust.ago(450))
    trust.settings["mode"] = "plan"
    original = trust.lms.list_work()

    trust.lms.install()
    trust.lms.run_set_up({COURSE: 24}, 30, confirms=True)
    trust.lms.run_cron()
    trust.run_nights()
    trust.run("go-live plan", "--json")
    trust.lms.run_cron()
    assert trust.lms.list_work() == original

    for stage in ("accounts", "training"):
        apply(trust, stage)
    everything = set(original)
    for week in range(1, 53):
        skip_to(trust, day := trust.ago(-7 * week))
        if week in (2, 20):
            trust.lms.attempt(retaker if week == 2 else starter, COURSE, "quiz 1", day, is_pass=week == 2)
            everything |= trust.lms.list_work()
        if week % 13 == 0:
            trust.run_nights()
            assert trust.lms.list_work() | trust.lms.list_archived_work() >= everything
    assert show(trust, *(user for _, user in learners)) == [None, trust.ago(-14), None, None, trust.ago(100)]

    for stage in ("training", "accounts"):
        trust.run("go-live rollback", "--stage", stage, *WHY, code=None)
    trust.lms.run_cron()

    assert trust.lms.list_work() | trust.lms.list_archived_work() >= everything
    assert show(trust, idle, retaker, starter, learners[3][1]) == [
        trust.ago(EXPIRED),
        trust.ago(-14),
        trust.ago(600),  # the failed attempt since is archived instead
        trust.ago(500),
    ]
