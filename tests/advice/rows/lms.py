"""Advice about the LMS and its accounts."""

from pathlib import Path

from shared.contracts.attention.issues import IssueKind
from tests.acceptance.established import add_old_account, establish, read_number
from tests.acceptance.site_interface import SiteJob
from tests.acceptance.trust import FIRE, RESUSCITATION, add_years
from tests.advice.case import WHY
from tests.advice.steps import HOLD_EVERY_COMPLETION, assign_everyone, decide, is_suspended, set_aside, skip_days
from tests.advice.table import row
from tests.support.serving import UNTHROTTLED

NO_ADDRESS = {"office_email": "", "contact_email": ""}


@row(IssueKind.LMS_WAITS)
def revoked_secret(case, trust):
    case.go_live(0)
    trust.lms.totara.settings.client_secret = "renewed"
    trust.lms.totara.revoke_tokens()
    starter = trust.employ()
    trust.esr.add(starter, FIRE, trust.ago(30))
    trust.run_nights()
    case.expect("Run `esrbridge doctor`", runbook="save it in the file that `bridge.yaml` names")
    assert "secret" in trust.run_for_text("doctor", code=1)

    Path(trust.lms.lms_settings["graphql"]["client_secret_file"]).write_text("renewed", encoding="utf-8")
    trust.run_nights()
    case.assert_trained(starter, FIRE, trust.ago(30))


@row(IssueKind.ACCOUNTS_MISSING, is_starter=True)
@row(IssueKind.CHANGES_OVERDUE, is_starter=False)
def busy_lms(case, trust, is_starter):
    (person,) = case.go_live()
    trust.lms.totara.settings.gateway_responses = ((429, {"Retry-After": "3600"}),) * 500
    if is_starter:
        person = trust.employ()
    trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights(3)
    case.expect("Run `esrbridge doctor`. The LMS may be busy", beside=[IssueKind.WORK_STOPPED])
    assert "LMS_BUSY" in trust.run_for_text("doctor", code=1)

    trust.lms.totara.settings.gateway_responses = ()
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(30))


@row(IssueKind.SUSPENSIONS)
def many_leavers(case, trust):
    trust.settings["accounts"] = {"max_suspensions_always": 1}
    leaver, mistaken = case.go_live(2)
    for person in (leaver, mistaken):
        trust.esr.terminate(person, trust.ago(0))
    trust.run_nights()
    case.expect("Ask HR whether these people have left. Then approve or reject", runbook="have ESR corrected")

    decide(trust, "reject", "suspensions", "--only", mistaken)
    decide(trust, "approve", "suspensions")
    trust.esr.rehire(mistaken)
    trust.run_nights()
    assert (is_suspended(trust, leaver), is_suspended(trust, mistaken)) == (True, False)


@row(IssueKind.UPCOMING_SUSPENSIONS, verdict="approve")
@row(IssueKind.UPCOMING_SUSPENSIONS, verdict="reject")
def many_leavers_at_short_notice(case, trust, verdict):
    trust.settings["accounts"] = {"max_suspensions_always": 1}
    leavers = case.go_live(2)
    for person in leavers:
        trust.esr.terminate(person, trust.ago(-2))
    trust.run_nights()
    (task,) = case.expect("Check the leavers with HR, then approve or reject them in advance.")

    decide(trust, verdict, f"suspensions-{task['code']}")
    assert not any(is_suspended(trust, person) for person in leavers)
    trust.run_nights()
    assert {is_suspended(trust, person) for person in leavers} == {verdict == "approve"}


def announce_leavers(case, trust):
    trust.settings["accounts"] = {"max_suspensions_always": 1}
    staff = [trust.employ() for _ in range(9)]  # announced leavers may be a fifth of the staff
    for person in staff[:2]:
        trust.esr.terminate(person, trust.ago(-6))
    case.go_live(0)
    return staff[:2]


@row(IssueKind.ANNOUNCED_LEAVERS)
def rotation(case, trust):
    leavers = announce_leavers(case, trust)
    case.expect("If they are leaving, do nothing.")

    skip_days(trust, 5)
    trust.run_nights()
    assert all(is_suspended(trust, person) for person in leavers)


@row(IssueKind.REJECTION_UNCORRECTED, has_left=False)
@row(IssueKind.REJECTION_UNCORRECTED, has_left=True)
def objection_to_a_leaver(case, trust, has_left):
    disputed, leaver = announce_leavers(case, trust)
    decide(trust, "reject", f"suspensions-{trust.ago(-7)}", "--only", disputed)
    skip_days(trust, 5)
    trust.run_nights()
    assert (is_suspended(trust, disputed), is_suspended(trust, leaver)) == (False, True)
    skip_days(trust, 5)
    trust.run_nights()
    assert case.list_open() == ([], [])
    trust.run_nights()
    (task,) = case.expect("have the termination reversed in ESR. If they have left, approve the suspension.")
    assert (task["owner"], task["person_id"], task["needs_decision"]) == ("esr", disputed, False)

    if has_left:
        decide(trust, "approve", "suspensions", "--only", disputed)
    else:
        trust.esr.rehire(disputed)
    trust.run_nights()
    assert is_suspended(trust, disputed) == has_left


@row(IssueKind.REJECTION_UNCORRECTED)
def rejected_expiry(case, trust):
    corrected, removed, left = people = case.go_live(3)
    assign_everyone(trust)
    day = trust.ago(20)
    for person in people:
        trust.lms.complete(trust.account(person), "FIRE", day)
        trust.lms.edit_expiry(trust.account(person), "FIRE", add_years(day, 12))
    trust.run_nights()
    decide(trust, "reject", "esr-completions")
    trust.esr.terminate(left, trust.ago(-2))
    trust.run_nights()
    (task,) = case.expect("Correct or remove the completion in the LMS.")
    assert (task["people"], task["needs_decision"], trust.report["exit"]) == (2, False, 0)

    trust.lms.edit_expiry(trust.account(corrected), "FIRE", add_years(day, 2))
    trust.lms.remove(trust.account(removed), "FIRE", day)
    trust.run_nights(2)
    case.assert_trained(corrected, FIRE, day)
    case.assert_trained(removed, FIRE)
    assert trust.valid_until(corrected, FIRE) == add_years(day, 2)


@row(IssueKind.REJECTION_UNCORRECTED)
def rejected_unexplained_completion(case, trust):
    retrained, excused = people = case.go_live(2)
    assign_everyone(trust)
    for person in people:
        trust.lms.complete_course(trust.account(person), "RESUS", trust.ago(20), "no-course")
    trust.run_nights()
    decide(trust, "reject", "esr-completions")
    trust.lms.complete(trust.account(retrained), "RESUS", trust.ago(0))
    trust.run_nights()
    (task,) = case.expect("If it is meant to stay, set this task aside.")
    assert task["person_id"] == excused

    trust.run("tasks set-aside", task["key"], *WHY, "--json")
    assert trust.run("tasks list", "--json")["tasks"] == []
    trust.lms.remove(trust.account(excused), "RESUS", trust.ago(20))
    trust.run_nights()
    assert trust.esr.days(retrained, RESUSCITATION) == [trust.ago(0)]


@row(IssueKind.REJECTION_UNCORRECTED)
def rejected_training_from_esr(case, trust):
    (person,) = case.go_live()
    trust.settings["surges"] = HOLD_EVERY_COMPLETION
    element = trust.esr.add(person, FIRE, trust.ago(-1))
    trust.run_nights()
    decide(trust, "reject", "lms-completions")
    trust.run_nights()
    case.expect("Correct or delete the record in ESR")

    trust.esr.delete(element)
    trust.run_nights()
    case.assert_trained(person, FIRE)


@row(IssueKind.MATCHES, is_hired=True)
@row(IssueKind.MATCHES, is_hired=False)
def former_student(case, trust, is_hired):
    establish(trust)
    trust.run_nights()
    assign_everyone(trust)
    starter = trust.esr.add_employee(trust.ago(-2)) if is_hired else trust.esr.add_applicant(trust.ago(-3))
    details = trust.esr.details(starter)
    names = {name: details[name] for name in ("first_name", "last_name")}
    user = trust.lms.add_account("STU42", "student", last_login=trust.ago(10), **names)
    trust.lms.complete(user, "FIRE", trust.ago(-1))
    trust.esr.accept_earlier_training()
    trust.run_nights()
    case.expect("Decide which account is theirs")
    assert "Linking replaces its ID number, STU42, with the employee number." in trust.run_for_text("accounts matches")

    trust.run("accounts link", starter, user, *WHY, "--json")
    if not is_hired:
        trust.run_nights()
        trust.esr.hire(starter)
    trust.run_nights(2)
    assert trust.lms.account(user).idnumber == read_number(trust, starter)
    assert trust.esr.days(starter, FIRE) == [trust.ago(-1)]

    assert "STU42" in str(trust.run("reconciliation overwritten", starter, "--reveal", "--json"))


@row(IssueKind.ACCOUNT_UPDATES, verdict="approve")
@row(IssueKind.ACCOUNT_UPDATES, verdict="reject")
def idnumber_that_a_link_did_not_cover(case, trust, verdict):
    establish(trust)
    person = trust.employ()
    user = add_old_account(trust, person)
    trust.lms.edit_account(user, idnumber="STU42")
    trust.run_nights()
    trust.lms.edit_account(user, idnumber="PAYROLL7")
    trust.run("accounts link", person, user, *WHY, "--json")
    trust.run_nights()
    case.expect("Look at the values.", "Then approve or reject them.")
    assert trust.lms.account(user).idnumber != read_number(trust, person)

    decide(trust, verdict, "account-updates")
    trust.run_nights()
    assert trust.lms.account(user).idnumber == (read_number(trust, person) if verdict == "approve" else "PAYROLL7")


@row(IssueKind.MATCHES)
def namesake_in_the_lms(case, trust):
    establish(trust)
    trust.run_nights()
    starter = trust.employ()
    names = {name: trust.esr.details(starter)[name] for name in ("first_name", "last_name")}
    namesake = trust.lms.add_account("STU42", "student", last_login=trust.ago(10), **names)
    trust.run_nights()
    case.expect("Decide which account is theirs")

    trust.run("accounts new", starter, *WHY, "--json")
    trust.run_nights()
    assert trust.lms.account(namesake).idnumber == "STU42"
    assert trust.run("people explain", starter, "--json")["sign_in"]["verdict"] == "yes"


@row(IssueKind.LINKS_REFUSED)
def mistyped_account(case, trust):
    (person,) = case.go_live()
    trust.run("accounts link", person, 9999, *WHY, "--json")
    trust.run_nights()
    case.expect("or set this aside if their present account is right.")

    set_aside(case)
    trust.run_nights()
    assert not is_suspended(trust, person)


@row(IssueKind.ACCOUNTS_REFUSED)
def number_in_someone_elses_account(case, trust):
    establish(trust)
    person = trust.employ()
    other = trust.lms.add_account(read_number(trust, person), "other", is_imported=True)
    trust.run_nights()
    trust.run("accounts new", person, *WHY, "--json")
    details = trust.esr.details(person)
    trust.lms.edit_account(other, first_name=details["first_name"], last_name=details["last_name"])  # even a namesake's
    trust.run_nights()
    case.expect("Search the LMS for the person's number.", "otherwise correct its ID number there.")

    trust.lms.edit_account(other, idnumber="corrected")
    trust.run_nights()
    assert trust.lms.account(read_number(trust, person)).id != other
    assert not trust.lms.account(other).suspended


@row(IssueKind.LEARNING_REFUSED, source="settings")
@row(IssueKind.LEARNING_REFUSED, source="draft")
def certification_with_another_id_number(case, trust, source):
    trust.lms.change_idnumber("FIRE", "FS")
    person, learner = trust.employ(), trust.employ()
    trust.esr.add(person, FIRE, trust.ago(30))
    if source == "draft":  # only until the LMS has listed its certifications can such a draft be applied
        trust.settings["lms"] = {"driver": "files"}
        trust.settings["mode"] = "plan"
        trust.run_nights()
        trust.apply_mappings()
        del trust.settings["lms"], trust.settings["mode"]
    case.go_live(0)
    case.expect("Correct its ID number in the LMS")

    assign_everyone(trust, "FS")
    trust.lms.complete(trust.account(learner), "FS", trust.ago(10))
    trust.lms.change_idnumber("FS", "FIRE")
    trust.run_nights(2)
    case.assert_trained(learner, FIRE, trust.ago(10))
    case.assert_trained(person, FIRE, trust.ago(30))


@row(IssueKind.CERTIFICATION_MISSING)
def mistyped_mapping(case, trust):
    trust.settings["mappings"][0]["certification"] = "FIER"
    (person,) = case.go_live()
    case.expect("Correct its ID number in the LMS, or the mapping.")

    trust.settings["mappings"][0]["certification"] = "FIRE"
    trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(30))


@row(IssueKind.JOBS_REFUSED)
def managers_of_each_other(case, trust):
    member, manager = trust.employ_team()
    case.go_live(0)
    trust.esr.edit_assignment(manager, supervisor_person_id=member)
    trust.run_nights()
    case.expect("These people manage each other. Correct a supervisor in ESR")

    trust.esr.edit_assignment(manager, supervisor_person_id="")
    trust.run_nights()
    (job,) = trust.lms.jobs(trust.account(member))
    assert job.manager == trust.lms.account(trust.account(manager)).id


@row(IssueKind.JOB_UPDATES, verdict="approve")
@row(IssueKind.JOB_UPDATES, verdict="reject")
def job_that_an_administrator_entered(case, trust, verdict):
    trust.settings["accounts"] = {"jobs": True}
    (person,) = case.go_live()
    trust.lms.add_job(trust.account(person), SiteJob("typed", "Fire warden"))
    trust.esr.add_second_post(person)
    trust.run_nights()
    case.expect("Then approve or reject the updates.")

    decide(trust, verdict, "job-updates")
    trust.run_nights()
    are_typed = [job.idnumber == "typed" for job in trust.lms.jobs(trust.account(person))]
    assert are_typed == ([False, False] if verdict == "approve" else [False, True, False])


@row(IssueKind.VALUES_NOT_CLEARED)
def values_that_the_import_keeps(case, trust):
    site = trust.folder.parent / f"site-{trust.vpd}"
    (site / "csv/ready").mkdir(parents=True)
    hr_import = {"connection": {"path": str(site), "deliver_to": "csv/ready"}}
    routes = {"routes": {"accounts": "totara-hr-import", "jobs": "totara-hr-import"}, "hr_import": hr_import}
    trust.settings["lms"] = UNTHROTTLED | trust.lms.lms_settings | routes

    def run_night():
        trust.run_nights()
        trust.lms.import_files(site)

    person, _ = trust.employ_team()
    trust.esr.edit_person(person, middle_names="Ann")
    run_night()
    run_night()
    trust.esr.edit_assignment(person, supervisor_person_id="")
    trust.esr.edit_person(person, middle_names="")
    run_night()
    run_night()
    case.expect("Clear the value in the LMS, then set this aside.")

    trust.lms.edit_account(trust.account(person), middle_names="")
    set_aside(case)
    run_night()
    assert trust.lms.account(trust.account(person)).middle_names == ""


@row(IssueKind.LMS_UNHEALTHY)
def stopped_cron(case, trust):
    case.go_live(0)
    trust.lms.stop_cron()
    trust.run_nights()
    case.expect("Run `esrbridge doctor`, and follow its advice.", code="cron-stopped")
    assert "cron" in trust.run_for_text("doctor", code=1)

    trust.lms.totara.settings.cron_stopped = False
    trust.run_nights()


@row(IssueKind.CANNOT_SIGN_IN)
def missing_address(case, trust):
    person = trust.employ()
    trust.esr.edit_person(person, **NO_ADDRESS)
    case.go_live(0)
    case.expect("Enter a working e-mail address of their own in ESR. The password then follows by itself.")

    trust.esr.edit_person(person, office_email="own@trust.example")
    trust.run_nights()
    assert "own@trust.example" in {email.address for email in trust.lms.emails()}
