"""After the bridge has missed some nights, it reads what ESR sent meanwhile before it calls anything overdue."""

from datetime import timedelta

from tests.acceptance.trust import account, open_trust

OVERDUE = "confirmations.ConfirmationOverdue"


def test_confirmations_that_wait_in_the_folder_cause_no_alarm_and_no_resend(tmp_path):
    with open_trust(tmp_path, simulated=True) as trust:  # the story outlasts the days that a real site allows
        # Files are read one after the other, so with several the last is certain to be unread when the run begins.
        trust.settings["completions"] = {"cut_off": "05:00", "rows_per_file": 1}
        people = [trust.employ() for _ in range(3)]
        trust.run_nights()
        for person in people:
            trust.lms.complete(account(person), "FIRE", trust.ago(2))
        trust.run_nights()
        for person in people:
            trust.lms.complete(account(person), "SGA", trust.ago(1))
        trust.clock.set(trust.clock.now() + timedelta(days=1))
        trust.run_nights(esr_runs=False)
        assert trust.report["trusts"][trust.vpd]["events"][OVERDUE] == 3

        trust.clock.set(trust.clock.now() + timedelta(days=7))
        trust.run_nights()

        assert [reason for reason, _ in trust.received_by_esr()] == ["NEW"] * 6
        assert OVERDUE not in trust.report["trusts"][trust.vpd]["events"]
