"""Steps of the stories about an annual course with 30 renewal days."""

from datetime import datetime, time

from shared.common.clock import LONDON
from tests.acceptance.trust import FIRE, account

COURSE = "ANNUAL"


def add_course(trust, *activities):
    trust.lms.add_course_with(COURSE, activities)
    trust.lms.set_period(COURSE, 12, renewal_days=30)
    trust.settings["mappings"] = [{"competence_id": FIRE, "certification": COURSE}]


def add_trained(trust, count, *activities):
    """Return new employees, who are enrolled and have done the activities today."""
    people = [trust.employ() for _ in range(count)]
    trust.run_nights()
    for person in people:
        trust.lms.assign(account(person), COURSE)
        train(trust, person, *activities)
    return people


def train(trust, person, *activities, is_pass=True):
    for name in activities:
        trust.lms.train(account(person), COURSE, name, is_pass=is_pass)
    trust.lms.run_moodle_cron()


def go_to(trust, days):
    """Go to noon on a day of the story, run the plugin's nightly task, and return the day."""
    day = trust.ago(-days)
    trust.clock.set(datetime.combine(day, time(12), LONDON))
    trust.lms.run_cron()
    return day


def show(trust, *people):
    return [trust.lms.certified_on(account(person), COURSE) for person in people]
