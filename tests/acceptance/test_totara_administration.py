"""Purges, extensions and capabilities in Totara do no harm to ESR or to the people concerned."""

from datetime import timedelta

import pytest

from tests.acceptance.established import edit_person
from tests.acceptance.totara_manual import read_capabilities
from tests.acceptance.trust import FIRE, LOCAL, RESUSCITATION, SAFEGUARDING, account, add_years
from tests.support.acceptance.decisions import list_issues
from tests.support.acceptance.holds import decide, list_holds

WHY = ("--why", "agreed with the data protection officer")


def list_differences(trust):
    return sorted((entry["person_id"], entry["code"]) for entry in trust.run("reconciliation list"))


def test_purge_withdraws_nothing_and_writing_back_is_a_decision(trust):
    own, from_esr = trust.ago(40), trust.ago(30)
    reassigned, read_first, approved, _, leaver = people = [trust.employ() for _ in range(5)]
    for person in people:
        trust.esr.add(person, SAFEGUARDING, from_esr)
    trust.run_nights()
    for person in people:
        trust.lms.complete(account(person), "FIRE", own)
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights(2)

    for person in people:
        trust.lms.purge(account(person))
    for name in ("FIRE", "SGA"):
        trust.lms.assign(account(reassigned), name)  # as cron does for a member of an audience
    trust.run_nights(2)

    def read_days(person):
        return trust.lms.completions(account(person), "FIRE") | trust.lms.completions(account(person), "SGA")

    assert trust.received_by_esr() == [("NEW", own)] * 5
    assert [read_days(person) for person in people] == [set()] * 5
    assert trust.valid_until(reassigned, FIRE) == add_years(own, 2)
    codes = ("completion-purged", "copy-purged")
    assert list_differences(trust) == sorted((person, code) for person in people[:4] for code in codes)

    # Two people are decided as differences, and the others through the hold.
    for entry in trust.run("reconciliation list"):
        if decision := {reassigned: "repair", read_first: "accept"}.get(entry["person_id"]):
            trust.run(f"reconciliation {decision}", entry["id"], *WHY)
    decide(trust, "approve", list_holds(trust)["purged-training"], "--only", approved)
    decide(trust, "reject", list_holds(trust)["purged-training"])
    trust.run_nights()

    assert [read_days(person) for person in people] == [{own, from_esr}, set(), {own, from_esr}, set(), set()]
    assert (list_differences(trust), trust.received_by_esr()) == ([], [("NEW", own)] * 5)
    assert (list_holds(trust), list_issues(trust).keys()) == ({}, {"outcome-missed"})  # a decision ends no miss


def test_extension_leaves_the_expiry_in_esr_alone_even_after_a_restore(trust):
    day = trust.ago(340)
    in_window, before_window = people = [trust.employ() for _ in range(2)]
    trust.run_nights()
    trust.lms.complete(account(in_window), "RESUS", day)
    trust.lms.complete(account(before_window), "FIRE", day)
    trust.lms.run_cron()
    trust.run_nights(2)
    expiries = {(in_window, RESUSCITATION): add_years(day, 1), (before_window, FIRE): add_years(day, 2)}

    for person, name, expiry in zip(people, ("RESUS", "FIRE"), expiries.values(), strict=True):
        trust.lms.extend(account(person), name, expiry + timedelta(days=60))
    backup = trust.lms.back_up()
    trust.run_nights()
    assert (trust.received_by_esr(), trust.compliance()) == ([("NEW", day)] * 2, expiries)

    trust.lms.assign(account(in_window), "SGA")  # so that the feed has moved on since the backup
    trust.run_nights()
    trust.lms.restore(backup)
    trust.run_nights()
    assert (trust.received_by_esr(), trust.compliance()) == ([("NEW", day)] * 2, expiries)
    assert trust.lms.record(account(in_window), "RESUS").due_on == add_years(day, 1) + timedelta(days=60)


@pytest.mark.parametrize("missing", ["", "moodle/site:viewfullnames"], ids=["the manual's list", "names hidden"])
def test_everything_is_written_with_the_capabilities_in_the_manual(trust, missing):
    trust.lms.grant(read_capabilities() - {missing})
    trust.settings["accounts"] = {"jobs": True, "max_suspensions_percent": 100}
    person, leaver = trust.employ(), trust.employ()
    trust.esr.add(person, FIRE, trust.ago(30))
    trust.esr.add(person, LOCAL, trust.ago(20))
    trust.run_nights()
    edit_person(trust, person, last_name="Married")
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights(2)

    assert trust.lms.account(account(person)).last_name == "Married"
    assert trust.lms.account(account(leaver)).suspended
    assert trust.lms.certified_on(account(person), "FIRE") == trust.ago(30)
    assert (len(trust.lms.jobs(account(person))), len(trust.lms.evidence(account(person)))) == (1, 1)
    assert (trust.report["trusts"][trust.vpd]["accounts"].get("refused"), list_differences(trust)) == (None, [])
