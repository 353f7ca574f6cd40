"""Backups, restores and the recycle bin keep archived work, and change nobody's training."""

import json

import pytest

from tests.acceptance.moodle.real_site import wants_real_site
from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to, show, train
from tests.acceptance.trust import FIRE, account
from tests.support.acceptance.moodle_steps import list_issues

pytestmark = pytest.mark.skipif(not wants_real_site(), reason="Only a real Moodle site has course backups.")

ACTIVITIES = ("quiz", "workbook", "scorm", "h5p")


def act(trust, step, **values):
    return json.loads(trust.lms.act("backups", course=COURSE, step=step, values=values).splitlines()[-1])


def add_learner(trust):
    """Return an employee who has done every activity, and their work."""
    add_course(trust, *ACTIVITIES)
    act(trust, "add_choices")
    (person,) = add_trained(trust, 1, *ACTIVITIES)
    act(trust, "attach_files")
    return person, act(trust, "describe_work", idnumber=account(person))


def put_back(trust, person):
    trust.lms.put_work_back(account(person), COURSE)
    return act(trust, "describe_work", idnumber=account(person))


def restore(trust, backup, how, **options):
    course = act(trust, "restore", backup=backup, how=how, **options)
    if how == "copy":
        act(trust, "hand_over", copy=course)


def run_everything(trust):
    trust.lms.run_moodle_cron()
    trust.lms.run_cron()
    trust.run_nights(2)


def count_detached(trust):
    trust.run_nights()
    return list_issues(trust).get(("lms-unhealthy", "archives-detached"), 0)


def test_archived_work_survives_each_kind_of_restore(trust):
    person, work = add_learner(trust)
    first = trust.clock.today()
    go_to(trust, 340)
    restores = {
        "delete": lambda backup: restore(trust, backup, "delete"),
        "twice": lambda backup: [restore(trust, backup, "delete") for _ in range(2)],
        "without users": lambda _: restore(trust, act(trust, "back_up", users=0), "delete"),
        "bin": lambda _: act(trust, "recycle_course"),
        "another site": lambda backup: restore(trust, backup, "copy", elsewhere=True),
        "merge": lambda backup: restore(trust, backup, "merge"),
    }

    for name, run_restore in restores.items():
        run_restore(act(trust, "back_up"))
        trust.lms.assign(account(person), COURSE)
        assert (count_detached(trust), show(trust, person)) == (0, [None]), name
        assert put_back(trust, person) == work, name
        trust.lms.reset_by_hand(account(person), COURSE)

    assert trust.received_by_esr() == [("NEW", first)]
    act(trust, "erase", idnumber=account(person))
    assert act(trust, "count_stored") == {"files": 0, "answers": 0}


def test_deleted_activity_needs_attention_until_it_is_restored_or_accepted(trust):
    person, work = add_learner(trust)
    go_to(trust, 340)

    act(trust, "delete_activity", name="workbook")
    assert count_detached(trust) == 1
    trust.lms.run_set_up({COURSE: 12}, 30)
    assert count_detached(trust) == 0

    act(trust, "delete_activity", name="quiz")
    assert count_detached(trust) == 1
    act(trust, "restore_activities")
    assert (count_detached(trust), put_back(trust, person)) == (0, work)
    assert act(trust, "count_stored") == {"files": 1, "answers": 1}


def test_backup_has_archived_work_only_where_it_has_named_users_data(trust):
    add_learner(trust)
    go_to(trust, 340)
    (workbook,) = trust.lms.select("SELECT moduleinstance FROM {course_completion_criteria} WHERE module = 'assign'")
    prefix = f"assign_{workbook['moduleinstance']}"

    def search(**settings):
        backup = act(trust, "back_up", **settings)
        return {
            text for text in ("noticedms", "Written at", "Escape") if act(trust, "search", backup=backup, text=text)
        }

    assert search() == {"noticedms", "Written at", "Escape"}
    assert search(users=0) == search(anonymize=1) == set()
    assert search(**{f"{prefix}_userinfo": 0}) == search(**{f"{prefix}_included": 0}) == {"noticedms"}


@pytest.mark.parametrize("how", ["delete", "merge", "copy", "bin"])
def test_restore_keeps_newer_training_and_brings_back_nothing_that_was_taken_away(trust, how):
    add_course(trust, "quiz")
    trust.settings["on_removal"] = "withdraw"
    renewed, removed, redated, lapsed = own = add_trained(trust, 4, "quiz")
    first = trust.clock.today()
    copied_on = go_to(trust, 100)
    copied, withdrawn = trust.employ(), trust.employ()
    trust.esr.add(copied, FIRE, copied_on)
    element = trust.esr.add(withdrawn, FIRE, copied_on)
    trust.run_nights()
    for person in (copied, withdrawn):
        trust.lms.assign(account(person), "SGA")  # or they would have nothing but the bridge's enrolments
    trust.run_nights()
    backup = act(trust, "back_up")
    copy = act(trust, "restore", backup=backup, how=how) if how == "copy" else None

    trust.lms.remove(account(removed), COURSE, first)
    trust.lms.redate(account(redated), COURSE, first, trust.ago(-50))
    trust.esr.delete(element)
    trust.run_nights()
    second = go_to(trust, 340)
    train(trust, renewed, "quiz")
    trust.run_nights(2)
    sent = trust.received_by_esr()
    days = [second, None, trust.ago(-50), None, copied_on, None]
    questions = {("catalogue-changed", ""): 1} if how == "copy" else {}
    assert (show(trust, *own, copied, withdrawn), list_issues(trust)) == (days, questions)

    if how == "copy":
        act(trust, "hand_over", copy=copy)
    elif how == "bin":
        act(trust, "recycle_course")
    else:
        restore(trust, backup, how)
    run_everything(trust)

    assert show(trust, *own, copied, withdrawn) == days
    assert (trust.received_by_esr(), list_issues(trust)) == (sent, {})
    assert [trust.lms.completions(account(person), COURSE) for person in (removed, lapsed)] == [set(), {first}]
    query = "SELECT origin FROM {local_esrbridge_record} r JOIN {user} u ON u.id = r.userid AND u.idnumber = :'key'"
    assert {row["origin"] for row in trust.lms.select(query, key=account(copied))} == {"bridge"}


def test_removed_day_stays_removed_in_a_copy_that_outlives_the_course(trust):
    add_course(trust, "quiz")
    (person,) = add_trained(trust, 1, "quiz")
    copy = act(trust, "restore", backup=act(trust, "back_up"), how="copy")
    trust.lms.remove(account(person), COURSE, trust.clock.today())

    act(trust, "hand_over", copy=copy, deletes=True)
    run_everything(trust)

    assert (show(trust, person), trust.received_by_esr()) == ([None], [])


@pytest.mark.parametrize("activities", [("class",), ("practical", "scorm")], ids=" and ".join)
def test_later_start_date_renews_nothing(trust, activities):
    add_course(trust, *activities)
    (person,) = add_trained(trust, 1, *activities)
    first = trust.clock.today()
    trust.run_nights()
    go_to(trust, 300)

    for how in ("delete", "copy"):
        restore(trust, act(trust, "back_up"), how, shift=250)
        run_everything(trust)
        assert (show(trust, person), trust.received_by_esr(), list_issues(trust)) == ([first], [("NEW", first)], {})


def test_register_from_before_its_correction_renews_nothing(trust):
    add_course(trust, "class")
    (person,) = add_trained(trust, 1, "class")
    first = trust.clock.today()
    second = go_to(trust, 340)
    train(trust, person, "class")
    backup = act(trust, "back_up")
    trust.lms.mark_register(account(person), COURSE, second, has_attended=False)
    trust.run_nights()

    restore(trust, backup, "delete")
    run_everything(trust)

    assert (show(trust, person), trust.received_by_esr()) == ([None], [("NEW", first)])


@pytest.mark.parametrize("name", ["practical", "practical in gradebook"])
def test_commented_mark_renews_nothing_once_a_restore_has_lost_its_history(trust, name):
    add_course(trust, name)
    (person,) = add_trained(trust, 1, name)
    first = trust.clock.today()
    go_to(trust, 300)
    trust.lms.do_upkeep([("comment", account(person), COURSE)])

    restore(trust, act(trust, "back_up"), "delete")
    run_everything(trust)

    assert (show(trust, person), trust.received_by_esr()) == ([first], [("NEW", first)])
