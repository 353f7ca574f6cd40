"""A plan on a site that had training before the plugin, and what is left after its rollback."""

import pytest

from tests.acceptance.established import LINK_BY_NUMBER
from tests.acceptance.trust import FIRE, account
from tests.support.acceptance.plans import WHY, apply, list_items
from tests.support.acceptance.training import set_up_trained_people


@pytest.mark.own_bridge
def test_first_plan_knows_the_completions_from_before_the_plugin(trust):
    day = trust.ago(100)
    newer_in_lms, same_in_both = set_up_trained_people(trust, day, day)
    trust.esr.add(newer_in_lms, FIRE, trust.ago(900))
    trust.esr.add(same_in_both, FIRE, day)
    trust.lms.forget_origins()
    trust.settings["accounts"] = {}
    trust.run_nights()
    trust.settings["accounts"] = LINK_BY_NUMBER  # so that the plan itself links the accounts
    trust.write_settings()

    first = trust.run("go-live plan", "--json")
    trust.run_nights()
    second = trust.run("go-live plan", "--json")

    assert list_items(first, "esr-row", "person_id") == [(newer_in_lms,)]
    assert first["items"] == second["items"]
    (note,) = first["plan"]["notes"]
    assert note.startswith("The ID number is the employee number")


def test_completion_in_the_future_is_named_and_the_others_go_on(trust):
    day, future = trust.ago(100), trust.ago(-700)
    mistyped, other = set_up_trained_people(trust, future, day)
    trust.run_nights()

    plan = trust.run("go-live plan", "--json", code=None)
    (note,) = plan["plan"]["notes"]
    assert note.startswith("The ID number is the employee number")
    assert list_items(plan, "refused", "person_id", "subject", "after") == [
        (mistyped, "FIRE", f"{future}, L110: the completion date is in the future")
    ]
    for stage in ("accounts", "training", "completions"):
        apply(trust, stage)
    assert trust.received_by_esr() == [("NEW", day)]
    trust.run_nights()
    assert (trust.esr.days(other, FIRE), trust.esr.days(mistyped, FIRE)) == ([day], [])


def test_withdrawals_of_a_rollback_are_not_changes_in_esr(trust):
    day = trust.ago(100)
    (person,) = set_up_trained_people(trust, day)
    trust.run_nights()
    trust.run("go-live plan", "--json")
    for stage in ("accounts", "training", "completions"):
        apply(trust, stage)
    trust.run_nights(2)

    trust.run("go-live rollback", "--stage", "completions", *WHY, code=1)
    trust.run_nights(2)
    assert (trust.esr.days(person, FIRE), trust.run("reconciliation list")) == ([], [])

    # Once it has been sent again, a deletion in ESR is someone else's.
    trust.run("go-live plan", "--json")
    apply(trust, "completions")
    trust.run_nights()
    assert trust.run("reconciliation list") == []
    trust.esr.delete(*trust.esr.elements(person, FIRE))
    trust.run_nights()
    assert [entry["code"] for entry in trust.run("reconciliation list")] == ["changed-in-esr"]
    assert trust.received_by_esr() == [("NEW", day), ("WITHDRAWAL", None), ("NEW", day)]


def test_rollback_removes_training_whose_withdrawal_is_on_hold(trust):
    trust.settings |= {"mode": "plan", "reconciliation": {"max_changes_always": 1}}
    people = [trust.employ(), trust.employ()]
    elements = [trust.esr.add(person, FIRE, trust.ago(40)) for person in people]
    trust.run_nights()
    trust.apply_mappings(on_removal="withdraw")
    trust.run("go-live plan", "--json")
    for stage in ("accounts", "training"):
        apply(trust, stage)
    for element in elements:
        trust.esr.delete(element)
    trust.run_nights()
    assert "lms-withdrawals" in [hold["id"] for hold in trust.run("approvals list", "--json")["holds"]]

    trust.run("go-live rollback", "--stage", "training", *WHY, code=None)
    assert [trust.lms.completions(account(person), "FIRE") for person in people] == [set(), set()]


def test_plan_before_the_first_file_says_so(trust):
    trust.settings["mode"] = "plan"
    trust.write_settings()

    notes = trust.run("go-live plan", "--json", code=None)["plan"]["notes"]

    assert notes[0].startswith("Nobody has arrived from ESR yet")
