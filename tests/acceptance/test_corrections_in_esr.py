"""What ESR corrects or removes is corrected or removed in the LMS, and never comes back to ESR."""

from datetime import timedelta

from tests.acceptance.trust import FIRE, LOCAL, SAFEGUARDING, account, add_years


def list_evidence(trust, person):
    return [item.completed_on for item in trust.lms.evidence(account(person))]


def test_corrected_date_replaces_the_one_in_the_lms(trust):
    earlier, later, expired, unmapped = (trust.employ() for _ in range(4))
    wrong, right = trust.ago(40), {earlier: trust.ago(405), later: trust.ago(20)}
    elements = {person: trust.esr.add(person, FIRE, wrong) for person in (earlier, later, expired)}
    elements[unmapped] = trust.esr.add(unmapped, LOCAL, wrong, trust.ago(-300))
    trust.run_nights()

    # These are corrected before the bridge has read its copies back.
    trust.esr.edit(elements[expired], date_from=trust.ago(800))
    trust.esr.edit(elements[unmapped], date_from=trust.ago(70))
    trust.run_nights()
    assert list_evidence(trust, unmapped) == [trust.ago(70)]

    for person, day in right.items():
        trust.lms.assign(account(person), "FIRE")
        assert trust.lms.certified_on(account(person), "FIRE") == wrong
        trust.esr.edit(elements[person], date_from=day)
    trust.run_nights(2)

    for person, day in right.items():
        assert trust.lms.completions(account(person), "FIRE") == {day}
        assert trust.lms.record(account(person), "FIRE").expires_on == add_years(day, 2)
    assert (trust.lms.completions(account(expired), "FIRE"), list_evidence(trust, expired)) == (set(), [trust.ago(800)])
    assert trust.compliance() == {(person, FIRE): add_years(day, 2) for person, day in right.items()}
    assert trust.received_by_esr() == []


def remove_in_esr(trust, element, how):
    if how == "deleted":
        trust.esr.delete(element)
    else:
        trust.esr.edit(element, date_to=trust.clock.today() + timedelta(days=2 if how == "ended ahead" else -5))


def test_removed_competence_is_withdrawn_from_the_lms_and_the_earlier_one_counts_again(trust):
    people, earlier = {how: trust.employ() for how in ("deleted", "ended", "ended ahead")}, trust.ago(300)
    for person in people.values():
        trust.esr.add(person, FIRE, earlier)
    elements = {how: trust.esr.add(person, FIRE, trust.ago(40)) for how, person in people.items()}
    entered_again = trust.employ()
    mistake = trust.esr.add(entered_again, FIRE, earlier)
    trust.run_nights()

    for how, element in elements.items():
        remove_in_esr(trust, element, how)
    trust.esr.delete(mistake)
    trust.run_nights()
    assert trust.lms.certified_on(account(entered_again), "FIRE") is None
    trust.esr.add(entered_again, FIRE, earlier)
    people["entered again"] = entered_again
    trust.run_nights(2)

    for how, person in people.items():
        assert trust.lms.completions(account(person), "FIRE") == {earlier}, how
        assert trust.lms.certified_on(account(person), "FIRE") == earlier, how
    assert trust.compliance() == {(person, FIRE): add_years(earlier, 2) for person in people.values()}
    assert (trust.received_by_esr(), trust.people_needing_attention()) == ([], set())


def test_removed_competence_stays_in_the_lms_if_the_trust_chooses_and_needs_attention(trust):
    trust.settings["on_removal"] = "report"
    people, day = [trust.employ(), trust.employ()], trust.ago(40)
    elements = [trust.esr.add(person, FIRE, day) for person in people]
    trust.run_nights(2)

    for element, how in zip(elements, ("deleted", "ended"), strict=True):
        remove_in_esr(trust, element, how)
    trust.run_nights()

    assert [trust.lms.certified_on(account(person), "FIRE") for person in people] == [day, day]
    assert trust.compliance() == {}
    assert trust.people_needing_attention() == set(people)

    for person in people:
        trust.lms.remove(account(person), "FIRE", day)
    trust.run_nights()

    assert trust.people_needing_attention() == set()
    assert trust.received_by_esr() == []


def test_copy_of_one_subject_is_no_evidence_of_another_in_the_same_course(trust):
    trust.settings["mappings"] = [
        {"competence_id": key, "certification": "FIRE", "confirmed": True} for key in (FIRE, SAFEGUARDING)
    ]
    person, day = trust.employ(), trust.ago(40)
    trust.esr.add(person, FIRE, day)

    trust.run_nights(3)

    assert trust.compliance() == {(person, FIRE): add_years(day, 2)}
    assert trust.received_by_esr() == []
    assert "MW08" in [finding["code"] for finding in trust.run("mappings check")["findings"]]
