"""The plugin cannot tell what a learner did in an activity that it does not know, so the trust decides."""

from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to, show, train
from tests.acceptance.trust import FIRE, account, add_years
from tests.support.acceptance.prior_learning import decide, list_held


def list_expiries(trust, people):
    compliance = trust.compliance()
    return [compliance[person, FIRE] for person in people]


def renew_by_forum(trust, count):
    """Return people whose renewals wait, the day of their first completions, and that of the renewals."""
    add_course(trust, "forum")
    people = add_trained(trust, count, "forum")
    first = trust.clock.today()
    trust.run_nights(2)
    second = go_to(trust, 340)
    for person in people:
        train(trust, person, "forum")
    trust.run_nights()
    assert (list_held(trust), trust.received_by_esr()) == (set(people), [("NEW", first)] * count)
    return people, first, second


def test_renewal_counts_once_it_is_approved_or_its_course_is_chosen_but_not_if_it_was_rejected(trust):
    people, first, second = renew_by_forum(trust, 3)
    approved, rejected, _ = people
    old_expiry, new_expiry = add_years(first, 1), add_years(second, 1)
    assert set(trust.compliance().values()) == {old_expiry}

    decide(trust, "approve", "--only", approved)
    decide(trust, "reject", "--only", rejected)
    trust.run_nights(2)
    assert [trust.esr.days(person, FIRE) for person in people] == [[first, second], [first], [first]]
    assert list_expiries(trust, people) == [new_expiry, old_expiry, old_expiry]
    assert show(trust, *people) == [second] * 3

    sent = trust.received_by_esr()
    trust.settings["basis"] = {"courses": [{"certification": COURSE, "unknown": "keep-back"}]}
    trust.run_nights()
    assert (list_held(trust), trust.received_by_esr()) == (set(), sent)
    assert trust.report["trusts"][trust.vpd]["tasks"]["kinds"] == {"rejection-uncorrected": 1}

    trust.apply_mappings(basis={"courses": [{"certification": COURSE, "unknown": "send"}]})
    trust.run_nights(2)
    assert [trust.esr.days(person, FIRE) for person in people] == [[first, second], [first], [first, second]]
    assert list_expiries(trust, people) == [new_expiry, old_expiry, new_expiry]

    trust.lms.remove(account(rejected), COURSE, second)
    trust.run_nights()
    assert (show(trust, rejected), trust.esr.days(rejected, FIRE)) == ([None], [first])
