"""A site goes live, or changes from ratings to course completions, through a plan that can be rolled back."""

import json
from pathlib import Path

import httpx2

from tests.acceptance.established import LINK_BY_NUMBER, add_old_account, read_number
from tests.acceptance.trust import CERTIFICATIONS, FIRE, RESUSCITATION, SAFEGUARDING
from tests.support.acceptance.moodle_steps import list_issues, show, skip_to
from tests.support.acceptance.plans import WHY, apply, list_items


def test_go_live_does_what_the_plan_listed_and_can_be_rolled_back(trust):
    enrolled, trained, starter = trust.employ(), trust.employ(), trust.employ()
    users = {person: add_old_account(trust, person) for person in (enrolled, trained)}
    trust.lms.assign(users[enrolled], "FIRE")
    trust.lms.complete(users[trained], "FIRE", trust.ago(300))
    trust.lms.complete(users[trained], "SGA", trust.ago(20))
    for person in (enrolled, trained, starter):
        trust.esr.add(person, FIRE, trust.ago(50))
    trust.esr.add(trained, SAFEGUARDING, trust.ago(400))
    trust.settings |= {"mode": "plan", "accounts": LINK_BY_NUMBER}
    checksum, before = trust.lms.checksum(), [trust.lms.account(user) for user in users.values()]

    trust.run_nights()
    plan = trust.run("go-live plan", "--json", "--reveal")

    assert trust.lms.checksum() == checksum
    (note,) = plan["plan"]["notes"]
    assert note.startswith("The ID number is the employee number")
    planned = sorted((person, "FIRE") for person in (enrolled, trained, starter))
    assert list_items(plan, "certification", "person_id", "subject") == planned
    assert list_items(plan, "assignment", "person_id") == [(starter,)]

    apply(trust, "accounts")
    new = trust.lms.account(read_number(trust, starter)).id
    emails = trust.lms.emails()
    apply(trust, "training")
    apply(trust, "completions")

    assert [trust.lms.certified_on(user, "FIRE") for user in (*users.values(), new)] == [trust.ago(50)] * 3
    assert all(trust.lms.is_proficient(user, "FIRE") for user in (*users.values(), new))
    assert (trust.lms.emails(), trust.received_by_esr()) == (emails, [("NEW", trust.ago(20))])

    for stage in ("completions", "training", "accounts"):
        trust.run("go-live rollback", "--stage", stage, *WHY, code=None)

    assert [trust.lms.account(user) for user in users.values()] == before
    assert [trust.lms.certified_on(user, "FIRE") for user in users.values()] == [None, trust.ago(300)]
    assert trust.lms.record(users[enrolled], "FIRE").state == "assigned"
    assert (trust.lms.record(new, "FIRE"), trust.lms.is_proficient(new, "FIRE")) == (None, False)


def rate(trust, person, competency, completed, expires):
    """Give a rating as ``moodle-rest`` did up to release 0.6."""
    settings, key = trust.lms.lms_settings, trust.account(person)

    def call(function, values):
        form = {
            "wstoken": Path(settings["token_file"]).read_text("ascii"),
            "wsfunction": function,
            "moodlewsrestformat": "json",
        }
        return httpx2.post(f"{settings['url']}/webservice/rest/server.php", data=form | values).json()

    (found,) = call(
        "core_competency_list_competencies", {"filters[0][column]": "idnumber", "filters[0][value]": competency}
    )
    note = {
        "key": f"{key}|{competency}|{completed}",
        "completed": str(completed),
        "expires": str(expires),
        "source": "ESR",
    }
    rating = {"userid": trust.lms.account(key).id, "competencyid": found["id"], "grade": 2, "note": json.dumps(note)}
    call("core_competency_grade_competency", rating)


def rate_person(trust):
    """Return a person whose training is in ratings: FIRE is valid, and RESUS has expired since it was written."""
    trust.lms.add_account("known")
    for name, _ in CERTIFICATIONS.values():
        trust.lms.add_competency(name)
    trust.lms.lms_settings |= {
        "driver": "moodle-rest",
        "moodle": {"known_user": "known", "framework": trust.lms.framework},
    }
    person = trust.employ()
    trust.esr.add(person, FIRE, trust.ago(50))
    trust.esr.add(person, RESUSCITATION, trust.ago(360))
    trust.run_nights()
    assert [show(trust, person, course) for course in ("FIRE", "RESUS")] == [(None, False)] * 2
    rate(trust, person, "FIRE", trust.ago(50), trust.ago(-680))
    rate(trust, person, "RESUS", trust.ago(360), trust.ago(-5))
    assert [show(trust, person, course) for course in ("FIRE", "RESUS")] == [(None, True)] * 2
    skip_to(trust, trust.ago(-10))
    trust.lms.lms_settings["driver"] = "moodle-plugin"
    return person


def test_site_with_ratings_keeps_them_and_gets_completions_through_a_plan(trust):
    person = rate_person(trust)

    trust.run_nights()
    assert "plan-needed" in str(trust.report)
    trust.settings["mode"] = "plan"
    trust.run_nights()
    plan = trust.run("go-live plan", "--json")

    assert [show(trust, person, course) for course in ("FIRE", "RESUS")] == [(None, True), (None, False)]
    assert list_items(plan, "certification", "subject", "after") == [("FIRE", str(trust.ago(50)))]
    assert list_items(plan, "evidence", "after") == [(str(trust.ago(360)),)]

    for stage in ("accounts", "training", "completions"):
        apply(trust, stage)
    trust.settings["mode"] = "live"
    trust.run_nights(2)

    assert show(trust, person) == (trust.ago(50), True)
    assert (trust.received_by_esr(), trust.people_needing_attention(), list_issues(trust)) == ([], set(), {})
