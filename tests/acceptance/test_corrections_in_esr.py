"""What ESR corrects or removes is corrected or removed in the LMS, and never comes back to ESR."""

from datetime import timedelta

import pytest

from tests.acceptance.trust import FIRE, LOCAL, SAFEGUARDING, account, add_years


@pytest.mark.parametrize("corrected_days_ago", [405, 20], ids=["a year earlier", "later"])
def test_corrected_date_replaces_the_one_in_the_lms(trust, corrected_days_ago):
    person, wrong, right = trust.employ(), trust.ago(40), trust.ago(corrected_days_ago)
    element = trust.esr.add(person, FIRE, wrong)
    trust.run_nights(2)
    trust.lms.assign(account(person), "FIRE")
    assert trust.lms.certified_on(account(person), "FIRE") == wrong

    trust.esr.edit(element, date_from=right)
    trust.run_nights(2)

    assert trust.lms.completions(account(person), "FIRE") == {right}
    assert trust.lms.record(account(person), "FIRE").expires_on == add_years(right, 2)
    assert trust.valid_until(person, FIRE) == add_years(right, 2)
    assert trust.received_by_esr() == []


def test_date_corrected_to_an_expired_one_before_the_lms_was_read_leaves_only_evidence(trust):
    person, right = trust.employ(), trust.ago(800)
    element = trust.esr.add(person, FIRE, trust.ago(40))
    trust.run_nights()

    trust.esr.edit(element, date_from=right)
    trust.run_nights(2)

    assert trust.lms.completions(account(person), "FIRE") == set()
    assert [item.completed_on for item in trust.lms.evidence(account(person))] == [right]
    assert trust.valid_until(person, FIRE) is None
    assert trust.received_by_esr() == []


def test_evidence_follows_a_correction(trust):
    person, until = trust.employ(), trust.ago(-300)
    element = trust.esr.add(person, LOCAL, trust.ago(40), until)
    trust.run_nights()

    trust.esr.edit(element, date_from=trust.ago(70))
    trust.run_nights()

    assert [item.completed_on for item in trust.lms.evidence(account(person))] == [trust.ago(70)]


def remove_in_esr(trust, element, how):
    if how == "deleted":
        trust.esr.delete(element)
    else:
        trust.esr.edit(element, date_to=trust.clock.today() + timedelta(days=2 if how == "ended ahead" else -5))


@pytest.mark.parametrize("how", ["deleted", "ended", "ended ahead"])
def test_removed_competence_is_withdrawn_from_the_lms_and_the_earlier_one_counts_again(trust, how):
    person, earlier = trust.employ(), trust.ago(300)
    trust.esr.add(person, FIRE, earlier)
    element = trust.esr.add(person, FIRE, trust.ago(40))
    trust.run_nights()
    trust.apply_mappings(on_removal="withdraw")

    remove_in_esr(trust, element, how)
    trust.run_nights(3)

    assert trust.lms.completions(account(person), "FIRE") == {earlier}
    assert trust.lms.certified_on(account(person), "FIRE") == earlier
    assert trust.valid_until(person, FIRE) == add_years(earlier, 2)
    assert trust.received_by_esr() == []


@pytest.mark.parametrize("how", ["deleted", "ended"])
def test_removed_competence_that_stays_in_the_lms_does_not_count_and_needs_attention(trust, how):
    person, day = trust.employ(), trust.ago(40)
    element = trust.esr.add(person, FIRE, day)
    trust.run_nights(2)

    remove_in_esr(trust, element, how)
    trust.run_nights()

    assert trust.lms.certified_on(account(person), "FIRE") == day
    assert trust.valid_until(person, FIRE) is None
    assert trust.people_needing_attention() == {person}

    trust.lms.remove(account(person), "FIRE", day)
    trust.run_nights()

    assert trust.people_needing_attention() == set()
    assert trust.received_by_esr() == []


def test_copy_of_one_subject_is_no_evidence_of_another_in_the_same_course(trust):
    trust.settings["mappings"] = [{"competence_id": key, "certification": "FIRE"} for key in (FIRE, SAFEGUARDING)]
    person, day = trust.employ(), trust.ago(40)
    trust.esr.add(person, FIRE, day)

    trust.run_nights(3)

    assert trust.compliance() == {(person, FIRE): add_years(day, 2)}
    assert trust.received_by_esr() == []
    assert "MW08" in [finding["code"] for finding in trust.run("mappings check")["findings"]]
