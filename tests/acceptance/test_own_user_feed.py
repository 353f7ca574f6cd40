"""The bridge beside Totara's own user feed, and what a suspension costs."""

from datetime import timedelta

from tests.acceptance.established import edit_person, establish, read_number, read_person
from tests.acceptance.site_interface import SiteJob
from tests.acceptance.trust import account


def run_user_feed(trust, people):
    rows = []
    for person in people:
        record = read_person(trust, person)
        names = {"firstname": record["first_name"], "lastname": record["last_name"]}
        rows.append(
            {"idnumber": record["employee_number"], "username": f"hr{person}", "email": record["office_email"]} | names
        )
    return trust.lms.run_own_hr_import(rows)


def list_entries(trust):
    return [(entry["person_id"], entry["code"], entry["reference"]) for entry in trust.run("reconciliation list")]


def test_feed_that_is_behind_esr_does_not_suspend_a_starter_and_then_takes_over(trust):
    staff = establish(trust, is_imported=True)
    run_user_feed(trust, staff)
    starter = trust.employ()
    trust.run_nights()
    run_user_feed(trust, staff)
    assert not trust.lms.account(read_number(trust, starter)).suspended

    run_user_feed(trust, [*staff, starter])
    assert run_user_feed(trust, [*staff, starter]) == []
    emails_before = len(trust.lms.emails())
    trust.run_nights(2)

    assert len(trust.lms.emails()) == emails_before + 1  # the user name that the feed has given them
    assert trust.lms.account(read_number(trust, starter)).username == f"hr{starter}"
    assert list_entries(trust) == []


def test_feed_that_runs_first_ends_up_with_the_applicants_account(trust):
    staff = establish(trust, is_imported=True)
    starter = trust.esr.add_applicant(trust.first_day)
    trust.run_nights()
    user = trust.lms.account(account(starter)).id
    trust.esr.hire(starter)
    assert run_user_feed(trust, [*staff, starter]) == []
    second = trust.lms.account(read_number(trust, starter)).id
    job = SiteJob("J1", "Porter", is_imported=True)
    trust.lms.add_job(second, job)

    trust.run_nights()

    assert (trust.lms.jobs(user), trust.lms.jobs(second)) == ([job], [])
    assert run_user_feed(trust, [*staff, starter]) == []
    trust.run_nights()
    assert trust.lms.account(user).username == f"hr{starter}"
    assert trust.lms.account(second).suspended
    assert (list_entries(trust), trust.run("accounts matches"), trust.run("accounts waiting")) == ([], [], [])


def test_open_leaver_is_reported_until_the_stopped_feed_is_handed_over(trust):
    stayer, leaver, closed = establish(trust, is_imported=True)
    trust.run_nights()
    for person in (leaver, closed):
        trust.esr.terminate(person, trust.clock.today())
    trust.run_nights()
    assert list_entries(trust) == []
    trust.lms.edit_account(read_number(trust, closed), suspended=True)
    edit_person(trust, stayer, last_name="Renamed")
    trust.run_nights()
    assert list_entries(trust) == [(leaver, "account-left-over", "")]

    trust.settings["accounts"]["owners"] |= dict.fromkeys(("names", "email", "suspended"), "bridge")
    trust.run_nights()
    assert trust.lms.account(read_number(trust, leaver)).suspended
    assert trust.lms.account(read_number(trust, stayer)).last_name == "Renamed"

    trust.esr.rehire(closed)
    trust.run_nights()
    assert not trust.lms.account(read_number(trust, closed)).suspended
    assert list_entries(trust) == []


def test_known_return_keeps_bookings_and_a_surprise_return_lists_them(trust):
    known, surprise = people = trust.employ(), trust.employ()
    class_day = trust.ago(-60)
    trust.run_nights()
    for person in people:
        trust.lms.book_seminar(account(person), "Life support", class_day)
        trust.esr.terminate(person, trust.clock.today())
    trust.esr.rehire(known, trust.clock.today() + timedelta(days=3))
    trust.run_nights(2)
    assert [trust.lms.account(account(person)).suspended for person in people] == [False, True]
    assert list_entries(trust) == []

    trust.esr.rehire(surprise)
    trust.run_nights()
    assert list_entries(trust) == [(surprise, "booking-lost", f"Life support on {class_day}")]

    trust.lms.book_seminar(account(surprise), "Life support", trust.ago(-70))
    trust.run_nights()
    assert list_entries(trust) == []
