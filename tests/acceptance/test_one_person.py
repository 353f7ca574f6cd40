"""Someone with several records in one trust has one account and one training history."""

from datetime import timedelta

from services.console.web.pages.privacy.export_summary import summarise_for_person
from tests.acceptance.site_interface import Site
from tests.acceptance.trust import FIRE, LOCAL, RESUSCITATION, SAFEGUARDING, account, add_years
from tests.support.acceptance import holds
from tests.support.acceptance.decisions import list_issues

WHY = ("--why", "checked with recruitment")


def list_open(trust, *people):
    return [person for person in people if (user := trust.lms.account(account(person))) and not user.suspended]


def test_applicant_hired_under_a_new_record_keeps_the_account_until_the_merge_is_undone(trust):
    trust.esr.accept_earlier_training()
    applicant = trust.esr.add_applicant(trust.clock.today() + timedelta(days=3))
    onboarding, transferred, corrected = trust.ago(1), trust.ago(100), trust.ago(2)
    trust.esr.add(applicant, SAFEGUARDING, transferred)
    trust.run_nights()
    trust.lms.complete(account(applicant), "FIRE", onboarding)
    before = trust.lms.account(account(applicant))
    trust.run_nights()
    employee = trust.esr.add_likely_duplicate(applicant)
    trust.esr.add(employee, RESUSCITATION, trust.ago(50))
    trust.run_nights()
    assert trust.lms.account(account(employee)) is None
    assert trust.run("accounts show", employee)["may_be_same_as"] == applicant

    trust.run("people same", applicant, employee, *WHY)
    trust.lms.redate(before.id, "FIRE", onboarding, corrected)
    trust.run_nights(2)

    merged, record = trust.lms.account(before.id), trust.esr.details(employee)
    assert (merged.suspended, merged.username) == (False, record["employee_number"])
    assert trust.lms.account(account(employee)) is None
    in_lms = [trust.lms.certified_on(before.id, name) for name in ("FIRE", "SGA", "RESUS")]
    assert in_lms == [corrected, transferred, trust.ago(50)]
    assert [trust.esr.days(employee, key) for key in (FIRE, SAFEGUARDING, RESUSCITATION)] == [[day] for day in in_lms]
    assert (trust.esr.days(applicant, FIRE), trust.esr.days(applicant, RESUSCITATION)) == ([corrected], [])
    assert trust.people_needing_attention() == set()
    first, second = (trust.run("people file", person, *WHY) for person in (applicant, employee))
    assert first["services"] == second["services"]
    summary = summarise_for_person(first)
    assert {("Person ID", employee), ("Merged with person ID", applicant)} <= set(summary.identity)
    assert ("Status", "Open") in summary.account

    trust.run("people undo", applicant, employee, "--why", "they are cousins")
    trust.run("people different", applicant, employee, "--why", "they are cousins")
    trust.run_nights(2)

    assert trust.lms.account(before.id) == before
    assert list_open(trust, applicant, employee) == [applicant, employee]
    assert [trust.lms.certified_on(before.id, name) for name in ("FIRE", "RESUS")] == [corrected, None]
    assert [trust.lms.certified_on(account(employee), name) for name in ("FIRE", "RESUS")] == [None, trust.ago(50)]
    assert (trust.esr.days(employee, FIRE), trust.esr.days(employee, SAFEGUARDING)) == ([], [])
    assert set(trust.compliance()) == {(employee, RESUSCITATION)}
    assert trust.people_needing_attention() == set()


def test_hired_volunteer_with_two_accounts_keeps_the_one_with_the_history(trust):
    employee = trust.employ()
    record = trust.esr.details(employee)
    trust.write_register(
        [{"reference": "V1", "kind": "volunteer", "first_name": "Sam", "last_name": "Maiden", "start": "2020-01-01"}]
    )
    trust.esr.add(employee, LOCAL, trust.ago(200))
    trust.run_nights()
    volunteer, second = trust.lms.account(account("N-V1")), trust.lms.account(account(employee))
    trust.lms.complete(volunteer.id, "FIRE", trust.ago(30))
    trust.lms.complete(volunteer.id, "SGA", trust.ago(20))
    trust.lms.complete(second.id, "RESUS", trust.ago(10))
    trust.run_nights()

    trust.run("people same", "N-V1", employee, *WHY, "--confirm")
    trust.run_nights(2)

    kept = trust.lms.account(volunteer.id)
    assert list_open(trust, "N-V1", employee) == ["N-V1"]
    assert (kept.username, kept.last_name, kept.email) == (second.username, record["last_name"], second.email)
    days = [trust.ago(30), trust.ago(20), trust.ago(10)]
    assert [trust.lms.certified_on(kept.id, name) for name in ("FIRE", "SGA", "RESUS")] == days
    assert len(trust.lms.evidence(kept.id)) == len(trust.lms.evidence(second.id))
    assert sorted(trust.received_by_esr()) == [("NEW", day) for day in days]
    assert trust.valid_until(employee, FIRE) == add_years(trust.ago(30), 2)
    assert trust.lms.certified_on(second.id, "FIRE") is None

    trust.run("accounts link", employee, second.id, "--why", "she prefers the other account")
    trust.run_nights()

    assert list_open(trust, "N-V1", employee) == [employee]
    assert trust.lms.account(second.id) == second
    assert [trust.lms.certified_on(second.id, name) for name in ("FIRE", "SGA", "RESUS")] == days
    assert (len(trust.received_by_esr()), trust.people_needing_attention()) == (3, set())


def test_rejected_withdrawal_brings_back_training_that_came_from_the_other_record(trust):
    trust.settings["reconciliation"] = {"max_changes_always": 1}
    employee, days = trust.employ(), {"FIRE": trust.ago(30), "SGA": trust.ago(20)}
    trust.write_register(
        [{"reference": "V1", "kind": "volunteer", "first_name": "Sam", "last_name": "Maiden", "start": "2020-01-01"}]
    )
    trust.run_nights()
    kept = account("N-V1")
    for name, day in days.items():
        trust.lms.complete(kept, name, day)
    trust.run_nights()
    trust.run("people same", "N-V1", employee, *WHY, "--confirm")
    trust.run_nights(2)
    counted = trust.compliance()
    for name, day in days.items():
        trust.lms.remove(kept, name, day)
    trust.run_nights()

    assert holds.decide(trust, "reject", holds.show(trust, "esr-withdrawals"))["decided"] == 2
    trust.run_nights(2)

    assert (len(counted), trust.compliance()) == (2, counted)
    assert {name: trust.lms.certified_on(kept, name) for name in days} == days
    assert sorted(trust.received_by_esr()) == [("NEW", day) for day in days.values()]
    assert list_issues(trust) == {}


def test_leaver_who_returns_under_a_new_person_id_gets_the_old_account_back(trust):
    has_jobs = isinstance(trust.lms, Site)
    trust.settings["accounts"] = {"jobs": has_jobs}
    leaver = trust.employ()
    trust.esr.add(leaver, FIRE, trust.ago(300))
    trust.run_nights()
    old = trust.lms.account(account(leaver))
    trust.lms.complete(old.id, "SGA", trust.ago(5))
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights()
    assert list_open(trust, leaver) == []
    returner = trust.esr.add_likely_duplicate(leaver)
    trust.esr.edit_person(returner, office_email=old.email)
    trust.run_nights()

    trust.run("people same", leaver, returner, *WHY)
    trust.run("accounts link", returner, old.id, "--why", "this is not needed, and does no harm")
    trust.lms.complete(old.id, "RESUS", trust.clock.today())
    renewed = trust.clock.today()
    trust.run_nights(2)

    assert list_open(trust, leaver, returner) == [leaver]
    assert trust.run("accounts show", returner)["uses_account"] == account(leaver)
    days = [trust.ago(300), trust.ago(5), renewed]
    assert [trust.lms.certified_on(old.id, name) for name in ("FIRE", "SGA", "RESUS")] == days
    # This ESR rejects what is older than the new record. The person stays compliant, and an operator is told.
    assert trust.received_by_esr() == [("NEW", day) for day in (days[1], *days)]
    assert [trust.esr.days(returner, key) for key in (FIRE, SAFEGUARDING, RESUSCITATION)] == [[], [], [renewed]]
    assert set(trust.compliance()) == {(returner, key) for key in (FIRE, SAFEGUARDING, RESUSCITATION)}
    assert "B203" in str(trust.report)
    assert trust.esr.days(leaver, RESUSCITATION) == []
    assert not has_jobs or [job.start for job in trust.lms.jobs(old.id)] == [renewed - timedelta(days=1)]
    assert (trust.run("accounts waiting"), trust.people_needing_attention()) == ([], set())

    trust.run("people undo", leaver, returner, "--why", "the wrong record")
    trust.run_nights()
    assert list_open(trust, leaver, returner) == []
    assert trust.lms.account(old.id).username == old.username


def test_merge_never_closes_the_only_open_account(trust):
    """The bridge has seen one suspension before the merge, and not the other."""
    unseen, seen = pairs = [(trust.employ(), trust.esr.add_employee(trust.ago(100))) for _ in range(2)]
    trust.run_nights()
    for old, new in pairs:
        trust.lms.complete(account(old), "FIRE", trust.ago(30))
        trust.lms.assign(account(new), "FIRE")
    trust.lms.edit_account(account(seen[0]), suspended=True)
    trust.run_nights()
    trust.lms.edit_account(account(unseen[0]), suspended=True)
    before = {new: trust.lms.account(account(new)) for _, new in pairs}

    for pair in pairs:
        trust.run("people same", *pair, *WHY, "--confirm")
    trust.run_nights()

    for old, new in pairs:
        assert (list_open(trust, old, new), trust.lms.account(account(new))) == ([new], before[new])
    issues = trust.report["trusts"][trust.vpd]["needs_somebody"]
    assert [issue["number"] for issue in issues if issue["code"] == "kept-account-suspended"] == [1]
    assert {entry["person_id"] for entry in trust.run("accounts waiting")} <= set(unseen)

    old, new = unseen
    trust.lms.edit_account(account(old), suspended=False)
    trust.run_nights(2)

    assert (list_open(trust, old, new), trust.lms.account(account(old)).email) == ([old], before[new].email)
    assert trust.report["trusts"][trust.vpd]["needs_somebody"] == []
