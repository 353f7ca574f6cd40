"""The LMS and compliance agree on how long training is valid, and on which transferred training is accepted."""

from datetime import timedelta

from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, account, add_years


def test_training_that_has_expired_by_the_trusts_period_is_valid_nowhere(trust):
    trust.run_nights()
    local_period = {"competence_id": FIRE, "certification": "FIRE", "expiry": "local", "period": "1 year"}
    shorter_in_lms = {"competence_id": SAFEGUARDING, "certification": "RESUS"}
    trust.apply_mappings("--confirm", mappings=[local_period, shorter_in_lms])
    expired, recent = trust.employ(), trust.employ()
    for competence in (FIRE, SAFEGUARDING):
        trust.esr.add(expired, competence, trust.ago(500))
        trust.esr.add(recent, competence, trust.ago(100))

    trust.run_nights()

    assert trust.compliance() == {(recent, key): add_years(trust.ago(100), 1) for key in (FIRE, SAFEGUARDING)}
    assert [trust.lms.certified_on(account(expired), name) for name in ("FIRE", "RESUS")] == [None, None]


def test_date_to_can_end_training_early_but_is_not_believed_far_beyond_the_period(trust):
    too_late, day = trust.employ(), trust.ago(1000)
    trust.esr.add(too_late, RESUSCITATION, day, add_years(day, 10))
    trust.run_nights()
    assert trust.valid_until(too_late, RESUSCITATION) is None
    assert trust.lms.certified_on(account(too_late), "RESUS") is None
    assert trust.run("mappings warnings")["codes"] == {"RW19": 1}

    ended = trust.employ()
    trust.esr.add(ended, FIRE, trust.ago(100), trust.ago(30))
    trust.run_nights()
    assert trust.lms.certified_on(account(ended), "FIRE") is None


def test_applicants_training_is_judged_at_the_projected_hire_date_and_stays_accepted_after_the_hire(trust):
    trust.run_nights()
    trust.apply_mappings(
        accept=[{"subject": "fire_safety", "max_age_months": 12}, {"sources": ["own", "brought_before_hire"]}]
    )
    hired, soon, later = (trust.esr.add_applicant(trust.first_day + timedelta(days=days)) for days in (3, 10, 90))
    nearly_a_year_ago, day = trust.ago(350), trust.ago(100)
    for person in (soon, later):
        trust.esr.add(person, FIRE, nearly_a_year_ago)
    element = trust.esr.add(hired, SAFEGUARDING, day)
    trust.run_nights(2)
    assert [trust.lms.certified_on(account(person), "FIRE") for person in (soon, later)] == [nearly_a_year_ago, None]

    trust.esr.hire(hired)
    trust.run_nights()
    trust.esr.edit(element)  # saved again after the hire
    trust.run_nights()

    assert trust.valid_until(hired, SAFEGUARDING) == add_years(day, 3)
    assert trust.lms.evidence(account(hired)) == []


def test_own_training_is_no_transfer_after_retire_and_return(trust):
    person, in_esr, in_lms = trust.employ(), trust.ago(500), trust.ago(450)
    trust.esr.add(person, FIRE, in_esr)
    trust.run_nights()
    trust.apply_mappings(accept=[{"sources": ["own"]}])
    trust.lms.complete(account(person), "SGA", in_lms)
    trust.run_nights(2)

    trust.esr.terminate(person, trust.clock.today())
    trust.run_nights(3)
    trust.esr.rehire(person)
    trust.run_nights()

    assert trust.compliance() == {(person, FIRE): add_years(in_esr, 2), (person, SAFEGUARDING): add_years(in_lms, 3)}
    assert trust.lms.evidence(account(person)) == []


def test_an_earlier_certification_date_counts_until_the_trust_chooses_a_date(trust):
    person, transferred, trained = trust.employ(), trust.ago(20), trust.ago(300)
    trust.esr.edit(trust.esr.add(person, FIRE, transferred), certification_date=trained)
    lapsed, corrected = trust.employ(), trust.employ()
    trust.esr.edit(trust.esr.add(lapsed, FIRE, transferred), certification_date=trust.ago(900))
    element = trust.esr.add(corrected, FIRE, transferred)
    trust.run_nights()
    trust.esr.edit(element, certification_date=trust.ago(900))
    trust.run_nights(2)
    people = [person, lapsed, corrected]
    assert (trust.people_needing_attention(), trust.run("mappings warnings")["codes"]["RW21"]) == (set(people), 3)
    assert [trust.lms.certified_on(account(item), "FIRE") for item in people] == [trained, None, None]
    assert trust.compliance() == {(person, FIRE): add_years(trained, 2)}

    trust.apply_mappings(dates={"achieved": "date-from"})
    trust.run_nights(2)

    assert {trust.lms.certified_on(account(item), "FIRE") for item in people} == {transferred}
    assert trust.compliance() == {(item, FIRE): add_years(transferred, 2) for item in people}
    assert (trust.people_needing_attention(), trust.received_by_esr()) == (set(), [])
