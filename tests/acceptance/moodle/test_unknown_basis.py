"""The plugin cannot tell what a learner did in an activity that it does not know, so the trust decides."""

from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to, show, train
from tests.acceptance.trust import FIRE, account, add_years
from tests.support.acceptance.prior_learning import decide, list_held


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


def test_renewal_counts_only_once_it_is_approved(trust):
    (approved, rejected), first, second = renew_by_forum(trust, 2)
    assert set(trust.compliance().values()) == {add_years(first, 1)}

    decide(trust, "approve", "--only", approved)
    decide(trust, "reject")
    trust.run_nights(2)
    assert [trust.esr.days(person, FIRE) for person in (approved, rejected)] == [[first, second], [first]]
    assert trust.compliance() == {(approved, FIRE): add_years(second, 1), (rejected, FIRE): add_years(first, 1)}
    assert show(trust, approved, rejected) == [second, second]

    trust.lms.remove(account(rejected), COURSE, second)
    trust.run_nights()
    assert (show(trust, rejected), trust.esr.days(rejected, FIRE)) == ([None], [first])


def test_choice_for_the_course_drops_or_releases_what_waits_but_not_what_was_rejected(trust):
    (waiting, rejected), first, second = renew_by_forum(trust, 2)
    decide(trust, "reject", "--only", rejected)

    trust.settings["basis"] = {"courses": [{"certification": COURSE, "unknown": "keep-back"}]}
    trust.run_nights()
    assert (list_held(trust), trust.received_by_esr()) == (set(), [("NEW", first)] * 2)
    assert "esr-completions" not in str(trust.report)

    trust.apply_mappings(basis={"courses": [{"certification": COURSE, "unknown": "send"}]})
    trust.run_nights(2)
    assert [trust.esr.days(person, FIRE) for person in (waiting, rejected)] == [[first, second], [first]]
    assert trust.compliance() == {(waiting, FIRE): add_years(second, 1), (rejected, FIRE): add_years(first, 1)}
