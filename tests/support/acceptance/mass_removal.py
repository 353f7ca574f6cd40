"""The story of completions that vanish from the LMS in bulk, which Totara and Moodle end in different ways."""

from tests.acceptance.trust import FIRE, account, add_years
from tests.support.acceptance.decisions import list_issues
from tests.support.acceptance.holds import decide, show


def reject_mass_removal(trust, *, is_restored):
    trust.settings["reconciliation"] = {"max_changes_always": 2}
    people, day = [trust.employ() for _ in range(3)], trust.ago(40)
    trust.run_nights()
    for person in people:
        trust.lms.complete(account(person), "FIRE", day)
    trust.run_nights(2)
    backup = trust.lms.back_up()

    for person in people:
        trust.lms.remove(account(person), "FIRE", day)
    trust.run_nights()
    assert list_issues(trust) == {"esr-withdrawals": 3}
    assert trust.received_by_esr() == [("NEW", day)] * 3

    if is_restored:
        trust.lms.restore(backup)
    assert decide(trust, "reject", show(trust, "esr-withdrawals"))["decided"] == 3
    trust.run_nights(2)

    assert [trust.lms.certified_on(account(person), "FIRE") for person in people] == [day] * 3
    assert trust.received_by_esr() == [("NEW", day)] * 3
    assert trust.compliance() == {(person, FIRE): add_years(day, 2) for person in people}
    assert list_issues(trust) == {}
