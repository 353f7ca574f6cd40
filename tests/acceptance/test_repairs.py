"""Reconciliation repairs what the bridge owns, if that is routine or approved, and never a deliberate deletion."""

from datetime import timedelta

from tests.acceptance.trust import LOCAL, account
from tests.support.acceptance.decisions import WHY, decide, list_issues


def test_edited_evidence_and_edited_or_removed_jobs_are_put_back(trust):
    trust.settings["accounts"] = {"jobs": True}
    learner, until = trust.employ(), trust.first_day + timedelta(days=100)
    element = trust.esr.add(learner, LOCAL, trust.ago(40), until)
    edited, removed = account(trust.employ()), account(trust.employ())
    trust.run_nights()
    before = {key: trust.lms.jobs(key) for key in (edited, removed)}

    trust.lms.edit_evidence_expiry(account(learner), element, until + timedelta(days=900))
    trust.lms.edit_job(edited, before[edited][0].idnumber, name="Chief executive")
    trust.lms.remove_job(removed, before[removed][0].idnumber)
    trust.run_nights()

    (overwritten,) = trust.run("reconciliation overwritten", learner)
    assert overwritten["before"] == f"expires_on: {until + timedelta(days=900)}"
    assert {key: trust.lms.jobs(key) for key in before} == before
    assert trust.run("reconciliation run", "--dry-run", "--json")["to_repair"] == 0
    assert list_issues(trust) == {}


def test_removed_expiry_of_evidence_is_put_back_and_that_can_be_undone(trust):
    learner, until = trust.employ(), trust.first_day + timedelta(days=100)
    element = trust.esr.add(learner, LOCAL, trust.ago(40), until)
    trust.run_nights()

    trust.lms.edit_evidence_expiry(account(learner), element, None)
    trust.run_nights()
    (overwritten,) = trust.run("reconciliation overwritten", learner)
    assert (overwritten["before"], overwritten["after"]) == ("expires_on: ", f"expires_on: {until}")
    assert trust.run("reconciliation run", "--dry-run", "--json")["to_repair"] == 0

    trust.run("reconciliation undo", learner, *WHY)
    trust.run_nights(2)
    (evidence,) = trust.lms.evidence(account(learner))
    assert "until" not in evidence.name
    assert list_issues(trust) == {}


def test_managers_changed_idnumber_is_one_repair(trust):
    trust.settings["reconciliation"] = {"max_changes_always": 1}
    trust.settings["accounts"] = {"owners": {"idnumber": "bridge"}}
    _, manager = trust.employ_team()
    trust.run_nights()
    user = trust.lms.account(account(manager)).id
    trust.lms.edit_account(user, idnumber=f"other{user}")
    trust.run_nights()
    assert (trust.lms.account(user).idnumber, list_issues(trust)) == (account(manager), {})


def test_leavers_account_and_job_are_put_back_however_they_were_edited(trust):
    trust.settings["accounts"] = {"jobs": True}
    acting, reopened, renamed = people = [trust.employ() for _ in range(3)]
    trust.run_nights()

    trust.lms.edit_job(account(acting), trust.lms.jobs(account(acting))[0].idnumber, name="Acting sister")
    for person in people:
        trust.esr.terminate(person, trust.clock.today())
    trust.run_nights()
    overwritten = trust.run("reconciliation overwritten", "--reveal")
    assert [value["before"] for value in overwritten] == ["full_name: Acting sister"]

    (job,) = trust.lms.jobs(account(reopened))
    trust.lms.edit_account(account(reopened), suspended=False)
    trust.lms.edit_job(account(reopened), job.idnumber, name="Acting sister", end=None)
    user = trust.lms.account(account(renamed)).id
    name = f"other{user}"  # only the link still finds this account
    trust.lms.edit_account(user, suspended=False, idnumber=name, username=name, email=f"{name}@lms.example")
    trust.run_nights()

    assert (trust.lms.account(account(reopened)).suspended, trust.lms.jobs(account(reopened))) == (True, [job])
    assert (trust.lms.account(user).suspended, trust.lms.account(user).idnumber) == (True, name)


def test_new_comparison_holds_its_first_repairs(trust):
    """Only the plugin lists jobs, so their first comparison comes with it."""
    trust.settings["accounts"] = {"jobs": True}
    trust.settings["lms"] = trust.lms.lms_settings | {"driver": "totara-graphql"}
    person = account(trust.employ())
    trust.run_nights()
    (job,) = trust.lms.jobs(person)
    trust.lms.edit_job(person, job.idnumber, name="Acting sister")
    del trust.settings["lms"]
    trust.run_nights(2)
    assert (trust.lms.jobs(person)[0].name, list_issues(trust)) == ("Acting sister", {"repairs": 1})
    decide(trust, "approve")
    assert trust.lms.jobs(person) == [job]


def test_undoing_a_merge_leaves_an_administrators_suspension(trust):
    kept, suspended = trust.employ(), trust.employ()
    trust.run_nights()
    trust.lms.edit_account(account(suspended), suspended=True)
    trust.run_nights()
    trust.run("people same", kept, suspended, "--confirm", *WHY)
    trust.run_nights()
    trust.run("people undo", kept, suspended, *WHY)
    trust.run_nights()
    assert [trust.lms.account(account(person)).suspended for person in (kept, suspended)] == [False, True]


def test_plan_knows_that_a_namesake_has_the_address(trust):
    person = trust.employ()
    details = trust.esr.details(person)
    trust.lms.add_account("", "old.namesake", details["first_name"], details["last_name"], details["office_email"])
    trust.settings |= {"mode": "plan", "accounts": {"link": {"by": "nothing"}}}
    trust.run_nights()
    trust.run("accounts new", person, *WHY, code=None)
    planned = trust.run("go-live plan", "--json", code=None)["plan"]["counts"]["accounts"]
    assert (planned["new-account"], planned["cannot-log-in"], planned.get("email")) == (1, 1, None)
    trust.run("go-live apply", "--stage", "accounts", *WHY, "--json", code=None)
    assert trust.lms.account(account(person)).email.endswith("@no-mail.invalid")
    assert trust.lms.emails() == []
