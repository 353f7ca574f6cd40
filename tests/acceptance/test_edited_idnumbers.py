"""When a certification's ID number is edited, nothing changes but the ID number."""

from collections import Counter

import pytest

from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING


def start(trust, *others):
    """Return someone with training from ESR and someone with a pass, in each of two certifications."""
    brought, passed = trust.employ(), trust.employ()
    trust.esr.add(brought, FIRE, trust.ago(100))
    trust.esr.add(brought, SAFEGUARDING, trust.ago(90))
    trust.run_nights()
    for person in (brought, *others):
        trust.lms.assign(trust.account(person), "RESUS")
    trust.lms.complete(trust.account(passed), "FIRE", trust.ago(20))
    trust.lms.complete(trust.account(passed), "SGA", trust.ago(10))
    trust.run_nights(2)
    return brought, passed


def count_passes(trust):
    outcomes = trust.report["trusts"][trust.vpd]["outcomes"]
    (figures,) = [item for item in outcomes if item["outcome"] == "lms-training-reaches-esr"]
    return Counter({item["rule"] or item["fate"]: item["number"] for item in figures["fates"]})


def assert_quiet(trust):
    assert (trust.run("reports outcomes", "--json"), trust.people_needing_attention()) == ([], set())
    assert trust.report["trusts"][trust.vpd]["needs_somebody"] == []


def test_edited_idnumber_changes_nothing_and_training_goes_on_flowing(trust):
    newcomer, colleague = trust.employ(), trust.employ()
    brought, passed = start(trust, newcomer, colleague)
    before = trust.lms.checksum(), trust.received_by_esr(), trust.compliance()
    trust.lms.change_idnumber("FIRE", "FIRE-L1")
    trust.run_nights(2)
    assert (trust.lms.checksum(), trust.received_by_esr(), trust.compliance()) == before
    assert_quiet(trust)

    today = trust.clock.today()
    trust.lms.complete(trust.account(colleague), "FIRE-L1", today)
    trust.lms.change_idnumber("FIRE-L1", "FIRE-2027")
    trust.lms.remove(trust.account(passed), "FIRE-2027", trust.ago(20))
    trust.esr.add(newcomer, FIRE, trust.ago(5))
    (element,) = trust.esr.elements(brought, FIRE)
    trust.esr.delete(element)
    trust.run_nights(2)
    assert (trust.esr.days(colleague, FIRE), trust.esr.days(passed, FIRE)) == ([today], [])
    assert trust.lms.certified_on(trust.account(newcomer), "FIRE-2027") == trust.ago(5)
    assert trust.lms.certified_on(trust.account(brought), "FIRE-2027") is None
    assert_quiet(trust)


def test_swapped_idnumbers_swap_nothing(trust):
    newcomer, colleague = trust.employ(), trust.employ()
    start(trust, newcomer, colleague)
    received = trust.received_by_esr()
    for old, new in (("FIRE", "SPARE"), ("SGA", "FIRE"), ("SPARE", "SGA")):
        trust.lms.change_idnumber(old, new)
    today = trust.clock.today()
    trust.lms.complete(trust.account(colleague), "SGA", today)
    trust.esr.add(newcomer, FIRE, trust.ago(5))
    trust.run_nights(2)
    assert (trust.esr.days(colleague, FIRE), trust.esr.days(colleague, SAFEGUARDING)) == ([today], [])
    assert len(trust.received_by_esr()) == len(received) + 1
    assert [trust.lms.certified_on(trust.account(newcomer), name) for name in ("SGA", "FIRE")] == [trust.ago(5), None]
    assert_quiet(trust)


def test_restored_lms_has_its_earlier_idnumber_again(trust):
    newcomer = trust.employ()
    start(trust, newcomer)
    backup, received = trust.lms.back_up(), trust.received_by_esr()
    trust.lms.change_idnumber("RESUS", "BLS")
    trust.lms.change_idnumber("FIRE", "FIRE-L1")
    trust.esr.add(newcomer, RESUSCITATION, trust.ago(5))
    trust.run_nights()
    assert trust.lms.certified_on(trust.account(newcomer), "BLS") == trust.ago(5)
    trust.lms.restore(backup)
    trust.run_nights(2)
    assert trust.lms.certified_on(trust.account(newcomer), "RESUS") == trust.ago(5)
    assert (trust.run("reports outcomes", "--json"), trust.received_by_esr()) == ([], received)


@pytest.mark.parametrize("new_idnumbers", [("", "OLD"), ("OLD",)], ids=["cleared and numbered later", "edited"])
def test_old_courses_pass_has_one_fate_after_a_copy_takes_its_idnumber(trust, new_idnumbers):
    start(trust)
    assert count_passes(trust) == {"in-esr": 2}
    name = trust.run("mappings certifications", "--json")[0]["name"]
    trust.lms.change_idnumber("FIRE", new_idnumbers[0])
    trust.lms.add_certification("FIRE", name="Fire Safety 2027")
    trust.run_nights(3)
    assert count_passes(trust) == {"in-esr": 2}
    for idnumber in new_idnumbers[1:]:
        trust.lms.change_idnumber(name, idnumber)
        trust.run_nights(3)
        assert count_passes(trust) == {"in-esr": 2}
