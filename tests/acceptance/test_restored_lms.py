"""An LMS that has lost data is repaired, and its loss never reaches ESR."""

from tests.acceptance.trust import FIRE, RESUSCITATION, account, add_years
from tests.support.acceptance.mass_removal import reject_mass_removal


def test_restored_lms_is_repaired_by_the_next_night(trust):
    renewed_in_esr, renewed_in_lms, leaver = trust.employ(), trust.employ(), trust.employ()
    old, new = trust.ago(300), trust.ago(15)
    for person in (renewed_in_esr, renewed_in_lms):
        trust.esr.add(person, FIRE, old)
    trust.run_nights()
    backup = trust.lms.back_up()
    starter = trust.employ()
    for person in (renewed_in_esr, starter):
        trust.esr.add(person, FIRE, new)
    trust.lms.complete(account(renewed_in_lms), "FIRE", new)
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights(3)

    trust.lms.restore(backup)
    trust.run_nights()

    trained = (renewed_in_esr, renewed_in_lms, starter)
    assert [trust.lms.certified_on(account(person), "FIRE") for person in trained] == [new] * 3
    assert trust.lms.account(account(leaver)).suspended
    trust.run_nights(2)
    assert trust.received_by_esr() == [("NEW", new)]
    assert trust.compliance() == {(person, FIRE): add_years(new, 2) for person in trained}
    assert trust.people_needing_attention() == set()


def test_restore_does_not_undo_corrections(trust):
    in_esr, moved, removed, removed_and_due = people = [trust.employ() for _ in range(4)]
    wrong, right, due = trust.ago(20), trust.ago(200), trust.ago(345)
    element = trust.esr.add(in_esr, RESUSCITATION, wrong)
    trust.run_nights()
    for person, day in ((moved, wrong), (removed, wrong), (removed_and_due, due)):
        trust.lms.complete(account(person), "RESUS", day)
    trust.run_nights(2)
    backup = trust.lms.back_up()
    trust.esr.edit(element, date_from=right)
    trust.lms.redate(account(moved), "RESUS", wrong, right)
    trust.lms.remove(account(removed), "RESUS", wrong)
    trust.lms.remove(account(removed_and_due), "RESUS", due)
    trust.run_nights(2)
    received = trust.received_by_esr()

    trust.lms.restore(backup)
    trust.run_nights()
    trust.lms.run_cron()  # opens the window of a completion that the restore has brought back
    trust.run_nights(2)

    assert [trust.lms.completions(account(person), "RESUS") for person in people] == [{right}, {right}, set(), set()]
    assert [trust.esr.days(person, RESUSCITATION) for person in people] == [[right], [right], [], []]
    assert (trust.received_by_esr(), received.count(("WITHDRAWAL", None))) == (received, 2)


def test_mass_removal_waits_and_is_rejected_after_a_restore(trust):
    reject_mass_removal(trust, is_restored=True)
