"""Training from ESR shows as complete in Moodle for as long as it is valid, and Moodle's own reaches ESR once."""

from datetime import timedelta

import pytest

from tests.acceptance.trust import FIRE, LOCAL, RESUSCITATION, SAFEGUARDING, account, add_years
from tests.support.acceptance.moodle_steps import list_issues, show, skip_to
from tests.support.acceptance.training import complete_and_confirm


def test_course_is_complete_then_due_then_retaken(trust):
    person, day = trust.employ(), trust.ago(700)
    last_day = add_years(day, 2)
    trust.esr.add(person, FIRE, day)

    trust.run_nights()

    assert show(trust, person) == (day, True)
    assert trust.lms.record(account(person), "FIRE").expires_on == last_day
    assert ["New user account" in mail.subject for mail in trust.lms.emails()] == [True]

    skip_to(trust, last_day)
    assert show(trust, person) == (day, True)
    skip_to(trust, retaken := last_day + timedelta(days=1))
    assert show(trust, person) == (None, False)
    trust.run_nights()
    assert (trust.valid_until(person, FIRE), trust.received_by_esr()) == (None, [])

    trust.lms.complete(account(person), "FIRE", retaken)
    trust.run_nights(2)
    trust.lms.run_cron()

    assert show(trust, person) == (retaken, True)
    assert trust.lms.completions(account(person), "FIRE") == {day, retaken}
    assert trust.received_by_esr() == [("NEW", retaken)]
    assert trust.valid_until(person, FIRE) == add_years(retaken, 2)
    assert trust.people_needing_attention() == set()

    skip_to(trust, add_years(retaken, 2) + timedelta(days=1))
    assert show(trust, person) == (None, False)


def test_course_that_is_taken_before_its_transferred_training_expires_counts(trust):
    person, day, taken = trust.employ(), trust.ago(720), trust.ago(-5)
    trust.esr.add(person, FIRE, day)
    trust.run_nights()
    skip_to(trust, taken)

    trust.lms.complete(account(person), "FIRE", taken, resets=False)
    skip_to(trust, trust.ago(-20))
    trust.run_nights(2)

    assert show(trust, person) == (taken, True)
    assert (trust.received_by_esr(), trust.people_needing_attention()) == ([("NEW", taken)], set())


def test_expiry_follows_esr_when_it_is_brought_forward_or_put_back(trust):
    person, day = trust.employ(), trust.ago(100)
    element = trust.esr.add(person, FIRE, day, trust.ago(-300))
    trust.run_nights()

    trust.esr.edit(element, date_to=trust.ago(-3))
    trust.run_nights()
    assert trust.lms.record(account(person), "FIRE").expires_on == trust.ago(-3)
    trust.run_nights()
    assert trust.people_needing_attention() == set()
    skip_to(trust, trust.ago(-4))
    assert show(trust, person) == (None, False)

    trust.esr.edit(element, date_to=trust.ago(-200))
    trust.run_nights()
    assert show(trust, person) == (day, True)
    assert trust.lms.record(account(person), "FIRE").expires_on == trust.ago(-200)


@pytest.mark.parametrize("has_period", [True, False])
def test_removed_expiry_is_put_back_and_that_can_be_undone(trust, has_period):
    if not has_period:
        trust.lms.set_period("FIRE", 0)
    person, day, until = trust.employ(), trust.ago(100), trust.ago(-300)
    trust.esr.add(person, FIRE, day, until)
    trust.run_nights()

    trust.lms.edit_expiry(account(person), "FIRE", None)
    trust.run_nights()
    assert trust.lms.record(account(person), "FIRE").expires_on == until
    assert (trust.run("reports outcomes", "--json"), trust.people_needing_attention()) == ([], set())

    trust.run("reconciliation undo", person, "--why", "agreed")
    trust.run_nights(2)
    assert trust.lms.record(account(person), "FIRE").expires_on == (add_years(day, 2) if has_period else None)
    assert [miss["reason"] for miss in trust.run("reports outcomes", "--json")] == ["wrong-validity"]


def test_copy_counts_beside_an_older_completion_which_returns_afterwards_if_it_has_no_expiry(trust):
    trust.lms.add_certification("OPEN", years=0)
    trust.lms.set_period("FIRE", 24, renewal_days=30)
    trust.settings["mappings"][2] = {"competence_id": RESUSCITATION, "certification": "OPEN"}
    open_ended, due = trust.employ(), trust.employ()
    trust.run_nights()
    trust.lms.complete(account(open_ended), "OPEN", trust.ago(900))
    trust.lms.complete(account(due), "FIRE", trust.ago(2500))
    trust.run_nights(2)

    trust.esr.add(open_ended, RESUSCITATION, trust.ago(300))
    trust.esr.add(due, FIRE, trust.ago(715))
    trust.run_nights()
    assert show(trust, open_ended, "OPEN") == (trust.ago(300), True)
    trust.lms.run_cron()
    assert (show(trust, due), trust.lms.evidence(account(due))) == ((None, True), [])
    assert trust.ago(715) in trust.lms.completions(account(due), "FIRE")

    skip_to(trust, trust.ago(-80))
    assert trust.lms.certified_on(account(open_ended), "OPEN") == trust.ago(900)


def test_expired_and_unmapped_training_is_evidence_and_enrols_nobody(trust):
    person = trust.employ()
    trust.esr.add(person, RESUSCITATION, trust.ago(400))
    trust.esr.add(person, LOCAL, trust.ago(40))

    trust.run_nights()

    assert sorted(item.completed_on for item in trust.lms.evidence(account(person))) == [trust.ago(400), trust.ago(40)]
    assert trust.lms.record(account(person), "RESUS") is None


def test_reset_is_no_withdrawal_and_the_retake_is_one_new_record(trust):
    first, copied, retaken = trust.ago(300), trust.ago(200), trust.first_day
    person = trust.employ()
    trust.esr.add(person, SAFEGUARDING, copied)
    trust.run_nights()
    trust.lms.complete(account(person), "FIRE", first)
    trust.run_nights(2)

    for course in ("FIRE", "SGA"):
        trust.lms.reset(account(person), course)
    trust.run_nights(2)
    trust.lms.run_cron()

    assert [trust.lms.certified_on(account(person), course) for course in ("FIRE", "SGA")] == [None, None]
    assert trust.compliance() == {(person, FIRE): add_years(first, 2), (person, SAFEGUARDING): add_years(copied, 3)}

    trust.lms.complete(account(person), "FIRE", retaken)
    trust.run_nights(2)

    assert trust.received_by_esr() == [("NEW", first), ("NEW", retaken)]
    assert trust.people_needing_attention() == set()


def test_mistyped_period_and_unlocking_withdraw_nothing_and_transferred_training_comes_back(trust):
    starter = trust.employ()
    trust.esr.add(starter, FIRE, trust.ago(200))
    learner = complete_and_confirm(trust, trust.ago(300))

    for months, expected in ((2, [None, None]), (24, [trust.ago(300), trust.ago(200)])):
        trust.lms.set_period("FIRE", months)
        trust.lms.run_cron()
        assert [trust.lms.certified_on(account(person), "FIRE") for person in (learner, starter)] == expected

    trust.lms.unlock("FIRE")
    trust.run_nights(2)

    assert show(trust, starter) == (trust.ago(200), True)
    assert trust.received_by_esr() == [("NEW", trust.ago(300))]
    assert trust.valid_until(learner, FIRE) == add_years(trust.ago(300), 2)
    assert trust.people_needing_attention() == set()


def test_deleted_completion_is_withdrawn_and_a_corrected_one_that_had_expired_counts_again(trust):
    deleted, corrected = trust.employ(), trust.employ()
    wrong, right = trust.ago(770), trust.ago(40)
    trust.run_nights()
    trust.lms.complete(account(deleted), "FIRE", trust.ago(50))
    trust.lms.complete(account(corrected), "FIRE", wrong)
    trust.run_nights(2)
    trust.lms.run_cron()
    assert trust.lms.certified_on(account(corrected), "FIRE") is None

    trust.lms.delete_row(account(deleted), "FIRE")
    trust.lms.redate(account(corrected), "FIRE", wrong, right)
    trust.run_nights(2)

    assert [trust.esr.days(person, FIRE) for person in (deleted, corrected)] == [[], [right]]
    assert trust.received_by_esr().count(("WITHDRAWAL", None)) == 1
    assert trust.lms.certified_on(account(corrected), "FIRE") == right
    assert trust.people_needing_attention() == set()


def test_completion_reaches_esr_although_each_login_rewrites_the_idnumber(trust):
    person, day = trust.employ(), trust.ago(1)
    trust.run_nights()
    user = trust.lms.account(account(person)).id

    trust.lms.edit_account(user, idnumber="CN-4711")
    trust.lms.complete(user, "FIRE", day)
    trust.run_nights()

    assert trust.received_by_esr() == [("NEW", day)]
    assert list_issues(trust) == {}


@pytest.mark.parametrize("driver", ["moodle-plugin", "moodle-rest"])
def test_confidential_values_wait_until_their_field_is_hidden(trust, driver):
    person = trust.employ()
    trust.lms.add_account("known")
    trust.lms.lms_settings |= {"driver": driver, "moodle": {"known_user": "known"}}
    fields = [{"from": "ni_number", "to": "ninumber"}, {"from": "birth_date", "to": "dob", "kind": "date"}]
    trust.settings["accounts"] = {"fields": fields}
    trust.lms.define_field("ninumber", is_visible=True)

    trust.run_nights()

    assert (trust.report["exit"], trust.lms.account(account(person))) == (1, None)
    assert "field-visible" in str(trust.report)

    trust.lms.define_field("ninumber", is_visible=False)
    trust.clock.set(trust.clock.now() + timedelta(hours=1))
    trust.run_nights()

    assert sorted(trust.lms.fields(account(person))) == ["dob", "ninumber"]
