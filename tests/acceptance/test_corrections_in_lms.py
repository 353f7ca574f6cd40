"""What an administrator corrects or removes in the LMS is corrected or removed in ESR."""

import pytest

from tests.acceptance.trust import FIRE, RESUSCITATION, account, add_years
from tests.support.acceptance.training import complete_and_confirm


def test_removed_completion_is_withdrawn_from_esr(trust):
    day = trust.ago(40)
    person = complete_and_confirm(trust, day)
    assert trust.esr.days(person, FIRE) == [day]

    trust.lms.remove(account(person), "FIRE", day)
    trust.run_nights()
    assert trust.valid_until(person, FIRE) is None
    trust.run_nights(2)

    assert trust.received_by_esr() == [("NEW", day), ("WITHDRAWAL", None)]
    assert trust.esr.days(person, FIRE) == []
    assert trust.lms.completions(account(person), "FIRE") == set()
    assert trust.lms.evidence(account(person)) == []


def test_completion_that_is_removed_a_second_time_is_withdrawn_again(trust):
    day = trust.ago(40)
    person = complete_and_confirm(trust, day)
    for change in (trust.lms.remove, trust.lms.complete, trust.lms.remove):
        change(account(person), "FIRE", day)
        trust.run_nights(2)
    assert trust.received_by_esr() == [("NEW", day), ("WITHDRAWAL", None)] * 2


@pytest.mark.parametrize("corrected_days_ago", [200, 20], ids=["earlier", "later"])
def test_moved_date_is_one_correction(trust, corrected_days_ago):
    wrong, right = trust.ago(40), trust.ago(corrected_days_ago)
    person = complete_and_confirm(trust, wrong)

    trust.lms.redate(account(person), "FIRE", wrong, right)
    trust.run_nights()
    assert trust.valid_until(person, FIRE) == add_years(right, 2)
    trust.run_nights(2)

    assert trust.received_by_esr() == [("NEW", wrong), ("CORRECTION", right)]
    assert trust.esr.days(person, FIRE) == [right]
    assert trust.lms.completions(account(person), "FIRE") == {right}
    assert trust.people_needing_attention() == set()


def test_corrected_completion_that_stays_in_the_history_needs_attention_until_it_is_current(trust):
    wrong, right = trust.ago(770), trust.ago(40)
    person = complete_and_confirm(trust, wrong)
    trust.lms.run_cron()
    trust.run_nights()

    trust.lms.redate(account(person), "FIRE", wrong, right)
    trust.run_nights(2)

    assert (trust.esr.days(person, FIRE), trust.lms.certified_on(account(person), "FIRE")) == ([right], None)
    assert [entry["code"] for entry in trust.run("reconciliation list")] == ["not-current"]

    trust.lms.complete(account(person), "FIRE", right)
    trust.run_nights(2)

    assert (trust.esr.days(person, FIRE), trust.people_needing_attention()) == ([right], set())


def test_older_completion_reaches_esr_when_the_newer_one_is_moved_before_it(trust):
    older, wrong, right = trust.ago(100), trust.ago(40), trust.ago(300)
    person = complete_and_confirm(trust, wrong)
    trust.lms.complete(account(person), "FIRE", older)
    trust.run_nights()

    trust.lms.redate(account(person), "FIRE", wrong, right)
    trust.run_nights(4)

    assert trust.esr.days(person, FIRE) == [right, older]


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


@pytest.mark.parametrize("change", ["removed", "moved later"])
def test_changed_copy_of_an_esr_record_changes_nothing_in_esr_and_needs_attention(trust, change):
    person, day = trust.employ(), trust.ago(200)
    trust.esr.add(person, FIRE, day)
    trust.run_nights(2)

    if change == "removed":
        trust.lms.remove(account(person), "FIRE", day)
    else:
        trust.lms.redate(account(person), "FIRE", day, trust.ago(10))
    trust.run_nights(2)

    assert trust.received_by_esr() == []
    assert trust.valid_until(person, FIRE) == add_years(day, 2)
    assert day not in trust.lms.completions(account(person), "FIRE")
    assert trust.people_needing_attention() == {person}


def test_completion_that_someone_deletes_in_esr_needs_attention(trust):
    day = trust.ago(40)
    person = complete_and_confirm(trust, day)

    trust.esr.delete(*trust.esr.elements(person, FIRE))
    trust.run_nights()

    assert trust.lms.certified_on(account(person), "FIRE") == day
    assert trust.people_needing_attention() == {person}


def test_completion_of_a_course_with_two_live_versions_is_sent_once_as_the_newer(trust):
    newer = "3100901"
    trust.esr.add_version(FIRE, newer, "NHS|CSTF|Fire Safety - 1 Year|", trust.ago(100))
    trust.settings["mappings"].append({"competence_id": newer, "certification": "FIRE"})

    person = complete_and_confirm(trust, trust.ago(40))

    assert trust.received_by_esr() == [("NEW", trust.ago(40))]
    assert (trust.esr.days(person, FIRE), trust.esr.days(person, newer)) == ([], [trust.ago(40)])
    assert "ME04" in [finding["code"] for finding in trust.run("mappings check", code=1)["findings"]]


def test_mistyped_expiry_is_not_sent_until_it_is_corrected(trust):
    day = trust.ago(40)
    person = complete_and_confirm(trust, day)

    trust.lms.edit_expiry(account(person), "FIRE", day.replace(year=2082))
    trust.run_nights()
    assert trust.received_by_esr() == [("NEW", day)]
    (change,) = trust.run("approvals show", "esr-completions", "--json")["changes"]
    assert "2082" in change["after"]

    trust.lms.edit_expiry(account(person), "FIRE", add_years(day, 1))
    trust.run_nights()
    assert trust.received_by_esr() == [("NEW", day), ("CORRECTION", day)]


def test_mistyped_year_withdraws_nothing_and_its_correction_is_sent(trust):
    wrong, typo, right = trust.ago(40), trust.ago(-325), trust.ago(70)
    person = complete_and_confirm(trust, wrong)

    trust.lms.redate(account(person), "FIRE", wrong, typo)
    trust.run_nights(2)

    assert trust.esr.days(person, FIRE) == [wrong]
    assert "impossible-date" in [entry["code"] for entry in trust.run("reconciliation list")]

    trust.lms.redate(account(person), "FIRE", typo, right)
    trust.run_nights(2)

    assert trust.received_by_esr() == [("NEW", wrong), ("CORRECTION", right)]
    assert trust.valid_until(person, FIRE) == add_years(right, 2)
    assert trust.report["exit"] == 0
    assert "L301" not in str(trust.report)
