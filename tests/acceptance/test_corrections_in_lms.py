"""What an administrator corrects or removes in the LMS is corrected or removed in ESR."""

from collections import Counter

from tests.acceptance.trust import FIRE, RESUSCITATION, account, add_years
from tests.support.acceptance.decisions import list_issues
from tests.support.acceptance.holds import decide, list_holds, show
from tests.support.acceptance.training import complete_and_confirm


def employ_confirmed(trust, *days):
    """Return a person for each day, whose completion ESR has loaded and shown in its next file."""
    people = [trust.employ() for _ in days]
    trust.run_nights()
    for person, day in zip(people, days, strict=True):
        trust.lms.complete(account(person), "FIRE", day)
    trust.run_nights(2)
    return people


def list_codes(trust, person):
    return [entry["code"] for entry in trust.run("reconciliation list") if entry["person_id"] == person]


def test_moved_date_is_one_correction_and_a_removal_is_one_withdrawal(trust):
    wrong, typo = trust.ago(40), trust.ago(-325)
    earlier, later, mistyped, removed = employ_confirmed(trust, *[wrong] * 4)
    right = {earlier: trust.ago(200), later: trust.ago(20), mistyped: trust.ago(70)}
    expiries = {(person, FIRE): add_years(day, 2) for person, day in right.items()}
    assert trust.esr.days(removed, FIRE) == [wrong]

    for person, day in (right | {mistyped: typo}).items():
        trust.lms.redate(account(person), "FIRE", wrong, day)
    trust.lms.remove(account(removed), "FIRE", wrong)
    trust.run_nights()
    counted = trust.compliance()
    assert [counted.get((person, FIRE)) for person in (earlier, later, removed)] == [
        expiries[earlier, FIRE],
        expiries[later, FIRE],
        None,
    ]

    # A year in the future withdraws nothing.
    trust.run_nights()
    assert trust.esr.days(mistyped, FIRE) == [wrong]
    assert "impossible-date" in list_codes(trust, mistyped)

    trust.lms.redate(account(mistyped), "FIRE", typo, right[mistyped])
    trust.run_nights(2)

    changes = [("WITHDRAWAL", None), *(("CORRECTION", day) for day in right.values())]
    assert Counter(trust.received_by_esr()) == Counter([("NEW", wrong)] * 4 + changes)
    for person, day in right.items():
        assert (trust.esr.days(person, FIRE), trust.lms.completions(account(person), "FIRE")) == ([day], {day})
    assert (trust.esr.days(removed, FIRE), trust.lms.completions(account(removed), "FIRE")) == ([], set())
    assert (trust.lms.evidence(account(removed)), trust.compliance()) == ([], expiries)
    assert (trust.people_needing_attention(), list_issues(trust)) == (set(), {})
    assert "L301" not in str(trust.report)


def test_correction_that_leaves_the_newest_completion_in_the_history_reaches_esr(trust):
    long_ago, older, recent, earliest = trust.ago(770), trust.ago(100), trust.ago(40), trust.ago(300)
    expired, overtaken = employ_confirmed(trust, long_ago, recent)
    trust.lms.run_cron()
    trust.lms.complete(account(overtaken), "FIRE", older)
    trust.run_nights()

    trust.lms.redate(account(expired), "FIRE", long_ago, recent)
    trust.lms.redate(account(overtaken), "FIRE", recent, earliest)
    trust.run_nights(2)
    assert (trust.esr.days(expired, FIRE), trust.lms.certified_on(account(expired), "FIRE")) == ([recent], None)
    assert list_codes(trust, expired) == ["not-current"]

    trust.lms.complete(account(expired), "FIRE", recent)
    trust.run_nights(2)
    assert (trust.esr.days(expired, FIRE), list_codes(trust, expired)) == ([recent], [])
    assert trust.esr.days(overtaken, FIRE) == [earliest, older]


def test_renewal_unassignment_and_expiry_withdraw_nothing(trust):
    first, renewed = trust.ago(345), trust.ago(5)
    person = complete_and_confirm(trust, first, "RESUS")
    trust.lms.run_cron()
    assert trust.lms.record(account(person), "RESUS").state == "window open"
    trust.run_nights()
    trust.lms.complete(account(person), "RESUS", renewed)
    trust.run_nights()
    trust.lms.run_cron(days_ahead=400)
    assert trust.lms.record(account(person), "RESUS").state == "expired"
    trust.run_nights()
    trust.lms.unassign(account(person), "RESUS")
    trust.run_nights(2)

    assert trust.received_by_esr() == [("NEW", first), ("NEW", renewed)]
    assert trust.esr.days(person, RESUSCITATION) == [first, renewed]


def test_changed_copy_changes_nothing_at_its_origin_and_needs_attention(trust):
    removed, moved, deleted_in_esr = people = [trust.employ() for _ in range(3)]
    in_esr, in_lms = trust.ago(200), trust.ago(40)
    for person in (removed, moved):
        trust.esr.add(person, FIRE, in_esr)
    trust.run_nights()
    trust.lms.complete(account(deleted_in_esr), "FIRE", in_lms)
    trust.run_nights(2)

    trust.lms.remove(account(removed), "FIRE", in_esr)
    trust.lms.redate(account(moved), "FIRE", in_esr, trust.ago(10))
    trust.esr.delete(*trust.esr.elements(deleted_in_esr, FIRE))
    trust.run_nights(2)

    assert trust.received_by_esr() == [("NEW", in_lms)]
    for person in (removed, moved):
        assert trust.valid_until(person, FIRE) == add_years(in_esr, 2)
        assert in_esr not in trust.lms.completions(account(person), "FIRE")
    assert trust.lms.certified_on(account(deleted_in_esr), "FIRE") == in_lms
    assert trust.people_needing_attention() == set(people)


def test_completion_of_a_course_with_two_live_versions_is_sent_once_as_the_newer(trust):
    newer = "3100901"
    trust.esr.add_version(FIRE, newer, "NHS|CSTF|Fire Safety - 1 Year|", trust.ago(100))
    trust.settings["mappings"].append({"competence_id": newer, "certification": "FIRE"})

    person = complete_and_confirm(trust, trust.ago(40))

    assert trust.received_by_esr() == [("NEW", trust.ago(40))]
    assert (trust.esr.days(person, FIRE), trust.esr.days(person, newer)) == ([], [trust.ago(40)])
    assert "ME04" in [finding["code"] for finding in trust.run("mappings check", code=1)["findings"]]


def test_mistyped_expiry_is_not_sent_and_needs_one_decision_or_a_correction(trust):
    corrected, rejected, day = trust.employ(), trust.employ(), trust.ago(40)
    trust.run_nights()
    trust.lms.complete(account(corrected), "FIRE", day)
    trust.lms.complete(account(rejected), "FIRE", trust.ago(5))
    trust.lms.edit_expiry(account(rejected), "FIRE", add_years(trust.ago(5), 9))
    trust.run_nights(2)
    assert trust.people_needing_attention() == set()

    decide(trust, "reject", list_holds(trust)["esr-completions"])
    trust.lms.edit_expiry(account(corrected), "FIRE", day.replace(year=2082))
    trust.run_nights()
    assert trust.received_by_esr() == [("NEW", day)]
    (change,) = [change for change in show(trust, "esr-completions")["changes"] if change["state"] == "held"]
    assert "2082" in change["after"]

    trust.lms.edit_expiry(account(corrected), "FIRE", add_years(day, 1))
    trust.run_nights()
    assert (trust.received_by_esr(), list_codes(trust, rejected)) == ([("NEW", day), ("CORRECTION", day)], [])
