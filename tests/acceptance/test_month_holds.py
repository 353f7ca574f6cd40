"""A month waits for the holds that need an LMS to show them: removals by ESR, and prior learning."""

from datetime import timedelta

import pytest

from shared.common.clock import find_day_end, find_month_end
from tests.acceptance.trust import FIRE, RESUSCITATION, account
from tests.support.acceptance.prior_learning import decide

pytestmark = [pytest.mark.own_bridge, pytest.mark.sweep(3)]


def start_month(trust, competence, people, nights_left=2):
    trust.settings["compliance"] = {"rules": [{"competence_id": competence}], "esr_requirements": "added"}
    trust.settings["reconciliation"] = {"max_changes_always": 1}
    staff = [trust.employ() for _ in range(people)]
    trust.run_nights()
    trust.clock.set(find_day_end(find_month_end(trust.clock.today())) - timedelta(days=nights_left - 1, hours=12))
    return staff


def read_month(trust):
    month = trust.run("reports months list", "--json")[0]
    return month["state"], month["percent"], month["notes"][:1]


@pytest.mark.parametrize("is_corrected", [True, False])
def test_removals_by_esr_delay_it_until_they_are_decided(trust, is_corrected):
    trust.settings["on_removal"] = "withdraw"
    staff = start_month(trust, FIRE, 4, nights_left=4)
    trained_on = trust.ago(100)
    deleted, ended, ending, _ = (trust.esr.add(person, FIRE, trained_on) for person in staff)
    trust.run_nights()

    trust.esr.delete(deleted)
    trust.esr.edit(ended, date_to=trust.ago(9))
    trust.esr.edit(ending, date_to=trust.ago(-1))
    trust.run_nights(3)
    waits = "ESR had removed training of 3 people, and that had not been decided."
    assert read_month(trust) == ("provisional", None, [waits])

    if is_corrected:
        for person in staff[:3]:
            trust.esr.add(person, FIRE, trained_on)
        trust.run_nights()
    decide(trust, "approve" if is_corrected else "reject", hold="lms-withdrawals")
    trust.run_nights()

    caveat = "It counts training of 3 people that ESR no longer had, because its removal was rejected."
    assert read_month(trust) == ("closed", 100, [] if is_corrected else [caveat])


def test_prior_learning_counts_once_it_is_approved_and_loaded(trust):
    exempt, experienced = start_month(trust, RESUSCITATION, 2)
    for person in (exempt, experienced):
        trust.lms.complete_course(account(person), "RESUS", trust.ago(20), "rpl")
    trust.run_nights(2)
    decide(trust, "reject", "--only", exempt)
    decide(trust, "approve", "--only", experienced)
    trust.run_nights(esr_runs=False)
    assert read_month(trust)[0] == "provisional"

    trust.run_nights()

    caveat = "Training of 1 person from the LMS was rejected, and is not counted."
    assert read_month(trust) == ("closed", 25, [caveat])  # ESR requires fire safety too
