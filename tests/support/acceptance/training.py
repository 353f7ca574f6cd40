"""Trained people to start a story with."""

from tests.acceptance.established import LINK_BY_NUMBER, add_old_account
from tests.acceptance.trust import account


def complete_and_confirm(trust, day, certification="FIRE"):
    """Return a person whose completion ESR has loaded and shown in its next file."""
    person = trust.employ()
    trust.run_nights()
    trust.lms.complete(account(person), certification, day)
    trust.run_nights(2)
    return person


def set_up_trained_people(trust, *days):
    """Return a person for each day, whose old account completed fire safety on it before the plugin was installed."""
    trust.settings |= {"mode": "plan", "accounts": LINK_BY_NUMBER}
    people = [trust.employ() for _ in days]
    for person, day in zip(people, days, strict=True):
        trust.lms.complete(add_old_account(trust, person), "FIRE", day)
    return people
