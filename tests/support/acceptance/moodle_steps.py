"""Steps that the Moodle stories share."""

from tests.acceptance.trust import account


def list_issues(trust):
    issues = trust.report["trusts"][trust.vpd]["needs_somebody"]
    return {(issue["what"], issue["code"]): issue["number"] for issue in issues}


def skip_to(trust, day):
    """Let time pass until noon of a day, with Moodle's cron but without the bridge."""
    trust.clock.set(trust.clock.now().replace(year=day.year, month=day.month, day=day.day, hour=12))
    trust.lms.run_cron()


def show(trust, person, course="FIRE"):
    return trust.lms.certified_on(account(person), course), trust.lms.is_proficient(account(person), course)
