"""Training that Totara ignores, because its learner was certified, reaches Totara's record and ESR alike."""

from datetime import timedelta

from tests.acceptance.trust import FIRE, RESUSCITATION


def test_course_before_the_assignment_replaces_brought_training(trust):
    person = trust.employ()
    learner, brought = trust.account(person), trust.ago(100)
    trust.esr.add(person, FIRE, brought)
    trust.run_nights()
    trust.lms.study(learner, "FIRE", trust.ago(1), "activity")
    trust.lms.assign_group("FIRE")
    trust.lms.run_cron()
    trust.run_nights(2)
    assert trust.lms.record(learner, "FIRE").expires_on == trust.valid_until(person, FIRE)
    assert set(trust.esr.days(person, FIRE)) == {brought, trust.ago(1)}


def test_brought_training_hides_no_newer_course_before_cron_or_on_a_second_assignment(trust):
    late, early, brought = trust.employ(), trust.employ(), trust.ago(100)
    trust.esr.add(early, FIRE, brought)
    trust.run_nights()

    reassigned = trust.account(early)
    trust.lms.assign(reassigned, "FIRE")
    trust.lms.study(reassigned, "FIRE", trust.ago(1), "activity")
    trust.lms.unassign(reassigned, "FIRE")
    trust.lms.assign(reassigned, "FIRE")
    assert trust.lms.certified_on(reassigned, "FIRE") == trust.ago(1)

    learner = trust.account(late)
    trust.lms.study(learner, "FIRE", trust.ago(1), "activity")
    trust.lms.assign(learner, "FIRE")
    trust.esr.add(late, FIRE, brought)
    trust.run_nights()
    assert trust.lms.certified_on(learner, "FIRE") == trust.ago(1)

    trust.run_nights(2)
    assert set(trust.esr.days(late, FIRE)) == {brought, trust.ago(1)}


def test_early_class_renews_until_its_register_is_corrected(trust):
    person = trust.employ()
    learner, first, early = trust.account(person), trust.ago(300), trust.ago(3)
    trust.run_nights()
    trust.lms.complete_course(learner, "RESUS", first, "class")
    trust.run_nights()
    trust.lms.study(learner, "RESUS", early, "class")
    trust.run_nights(2)
    assert trust.lms.certified_on(learner, "RESUS") == early
    assert trust.lms.record(learner, "RESUS").expires_on == trust.valid_until(person, RESUSCITATION)

    trust.lms.study(learner, "RESUS", early, "no-show")
    trust.run_nights(2)
    assert trust.lms.completions(learner, "RESUS") == set(trust.esr.days(person, RESUSCITATION)) == {first}
    assert not trust.people_needing_attention()


def test_only_certifications_in_the_active_mappings_are_renewed(trust):
    everything = trust.settings["mappings"]
    trust.settings["mappings"] = [row for row in everything if row["certification"] != "RESUS"]
    learner, first, early = trust.account(trust.employ()), trust.ago(300), trust.ago(30)
    trust.run_nights()
    for certification in ("FIRE", "RESUS"):
        trust.lms.complete_course(learner, certification, first, "class")
        trust.lms.study(learner, certification, early, "class")
    trust.run_nights()
    assert (trust.lms.certified_on(learner, "FIRE"), trust.lms.certified_on(learner, "RESUS")) == (early, first)

    trust.apply_mappings(mappings=[row for row in everything if row["certification"] != "FIRE"])
    trust.run_nights()
    trust.lms.study(learner, "FIRE", trust.ago(3), "class")
    trust.run_nights()
    assert trust.lms.certified_on(learner, "FIRE") == trust.lms.certified_on(learner, "RESUS") == early


def test_a_plan_renews_nobody(trust):
    trust.settings["mode"] = "plan"
    learner = trust.account(trust.employ())
    trust.lms.add_account(learner)
    for day in (trust.ago(300), trust.ago(3)):
        trust.lms.complete_course(learner, "RESUS", day, "class")
    trust.run_nights()
    assert trust.lms.certified_on(learner, "RESUS") == trust.ago(300)


def test_expired_training_is_not_overdue_for_someone_who_never_needed_it(trust):
    person = trust.employ()
    clerk, day = trust.account(person), trust.ago(200)
    trust.esr.add(person, RESUSCITATION, day)
    trust.run_nights(2)
    assert trust.lms.unassigned_record(clerk, "RESUS")
    trust.clock.set(trust.clock.now() + timedelta(days=170))
    trust.lms.follow_clock(trust.clock.today())
    trust.run_nights()
    assert (trust.lms.unassigned_record(clerk, "RESUS"), trust.lms.completions(clerk, "RESUS")) == (None, {day})
    assert (trust.received_by_esr(), trust.people_needing_attention()) == ([], set())
