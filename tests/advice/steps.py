"""Steps that the rows about the LMS and about training share."""

from datetime import timedelta

from tests.advice.case import WHY

HOLD_EVERY_COMPLETION = {"max_completions_always": 0, "max_completions_factor": 0}


def decide(trust, verdict, hold_id, *options):
    """Decide a hold, and return the changes that it showed."""
    hold = trust.run("approvals show", hold_id, "--json")
    trust.run(f"approvals {verdict}", hold_id, "--checksum", hold["checksum"], *WHY, *options, "--json")
    return hold["changes"]


def acknowledge(case, *options):
    case.trust.run("admin acknowledge", case.kind, *options, *WHY, "--json")


def skip_days(trust, days):
    trust.clock.set(trust.clock.now() + timedelta(days=days))


def is_suspended(trust, person):
    return trust.lms.account(trust.account(person)).suspended


def assign_everyone(trust, certification="FIRE"):
    """Once anyone is assigned, as a pass does, a person without any training is a miss."""
    trust.lms.assign_group(certification)
    trust.lms.run_cron()
