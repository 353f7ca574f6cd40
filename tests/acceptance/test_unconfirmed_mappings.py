"""A mapping between different training carries nothing until someone confirms it."""

from tests.acceptance.established import LINK_BY_NUMBER, add_old_account
from tests.acceptance.trust import FIRE, SAFEGUARDING
from tests.support.acceptance.holds import WHY
from tests.support.acceptance.plans import apply, list_items

SAFEGUARDING_2 = "3100016"


def list_tasks(trust):
    return [task["what"] for task in trust.run("tasks list", "--json")["tasks"]]


def count_unverified(trust):
    outcomes = trust.report["trusts"][trust.vpd]["outcomes"]
    return {item["outcome"]: item["unverified"] for item in outcomes if item["unverified"]}


def test_first_settings_carry_nothing_between_levels_until_they_are_confirmed(trust):
    trust.lms.add_certification("C0412", 3, name="Safeguarding Adults Level 1")
    mapping = {"competence_id": SAFEGUARDING_2, "certification": "C0412"}
    trust.settings["mappings"][1] = mapping
    trust.settings["compliance"]["rules"] = [{"competence_id": SAFEGUARDING_2}]
    learner, trained = trust.employ(), trust.employ()
    trust.esr.add(trained, SAFEGUARDING_2, trust.ago(100))
    trust.run_nights()
    trust.lms.assign(trust.account(trained), "C0412")
    trust.lms.complete(trust.account(learner), "C0412", trust.ago(5))
    trust.run_nights(2)
    assert trust.received_by_esr() == []
    assert not trust.lms.completions(trust.account(trained), "C0412")
    assert set(trust.compliance()) == {(trained, SAFEGUARDING)}
    assert list_tasks(trust) == ["subjects-differ"]
    assert count_unverified(trust) == {"lms-training-reaches-esr": 1, "esr-training-counts": 1}

    trust.lms.delete("C0412")
    trust.run_nights()
    assert trust.received_by_esr() == []


def test_other_subject_waits_although_only_the_name_in_the_lms_shows_it(trust):
    trust.lms.add_certification("C0413", 2, name="Conflict Resolution")
    trust.settings["mappings"][0]["certification"] = "C0413"
    trained = trust.employ()
    trust.esr.add(trained, FIRE, trust.ago(100))
    trust.run_nights(2)
    assert not trust.lms.completions(trust.account(trained), "C0413")

    trust.settings["mappings"][0]["confirmed"] = True
    trust.run_nights()
    assert trust.lms.certified_on(trust.account(trained), "C0413") == trust.ago(100)
    assert (list_tasks(trust), trust.lms.evidence(trust.account(trained))) == ([], [])


def test_new_name_stops_a_mapping_and_takes_nothing_back(trust):
    trained, earlier, later = (trust.employ() for _ in range(3))
    trust.esr.add(trained, FIRE, trust.ago(100))
    trust.run_nights()
    trust.apply_mappings()
    for person in (trained, earlier, later):
        trust.lms.assign(trust.account(person), "FIRE")
    trust.lms.complete(trust.account(earlier), "FIRE", trust.ago(9))
    trust.run_nights(2)
    sent, counted = trust.received_by_esr(), trust.compliance()

    trust.lms.rename("FIRE", "Conflict Resolution")
    trust.lms.complete(trust.account(later), "FIRE", trust.ago(2))
    trust.run_nights(2)
    assert (trust.received_by_esr(), trust.compliance()) == (sent, counted)
    assert trust.lms.certified_on(trust.account(trained), "FIRE") == trust.ago(100)
    assert not trust.lms.evidence(trust.account(trained))
    assert list_tasks(trust) == ["subjects-differ"]

    trust.apply_mappings(not_for_esr=["WARDEN"])
    assert list_tasks(trust) == ["subjects-differ"]
    trust.run("mappings apply", "--confirm", *WHY)
    trust.run_nights()
    assert [day for _, day in trust.received_by_esr()] == [trust.ago(9), trust.ago(2)]
    assert list_tasks(trust) == []


def test_what_a_plan_had_listed_is_not_carried_once_the_names_differ(trust):
    trained, learner = trust.employ(), trust.employ()
    trust.settings |= {"mode": "plan", "accounts": LINK_BY_NUMBER}
    users = {person: add_old_account(trust, person) for person in (trained, learner)}
    trust.esr.add(trained, FIRE, trust.ago(100))
    trust.lms.complete(users[learner], "FIRE", trust.ago(9))
    trust.run_nights()
    trust.run("go-live plan", "--json")
    apply(trust, "accounts")
    trust.run_nights()
    assert list_items(trust.run("go-live plan", "--json"), "certification", "subject") == [("FIRE",)]

    trust.lms.rename("FIRE", "Conflict Resolution")
    trust.run_nights()
    trust.run("go-live plan", "--json")
    for stage in ("training", "completions"):
        apply(trust, stage)
    trust.run_nights()
    assert (trust.received_by_esr(), trust.lms.certified_on(users[trained], "FIRE")) == ([], None)

    trust.settings["mappings"][0]["confirmed"] = True
    trust.run_nights(2)
    assert trust.received_by_esr() == [("NEW", trust.ago(9))]
    assert trust.lms.certified_on(users[trained], "FIRE") == trust.ago(100)
