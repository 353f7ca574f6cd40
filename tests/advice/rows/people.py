"""Advice about people."""

from datetime import timedelta

from shared.contracts.attention.issues import IssueKind
from tests.acceptance.trust import FIRE
from tests.advice.case import WHY
from tests.advice.steps import decide, go_live_with_staff_list, put_file, put_staff_list
from tests.advice.table import row
from tests.support.acceptance.erasure import ERASE, search
from tests.support.acceptance.holds import answer


@row(IssueKind.DUPLICATES)
def namesakes(case, trust):
    (person,) = case.go_live()
    namesake = trust.esr.add_likely_duplicate(person)
    trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights()
    case.expect("Decide whether they are the same person.")

    trust.run("people different", person, namesake, *WHY, "--json")
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(30))
    case.assert_trained(namesake, FIRE)


@row(IssueKind.DUPLICATES)
def two_records_of_one_person(case, trust):
    (person,) = case.go_live()
    duplicate = trust.esr.add_likely_duplicate(person)
    trust.run_nights()
    case.expect("Decide whether they are the same person. If they are, ask for ESR to be corrected.")

    trust.run("people same", person, duplicate, *WHY, "--json")
    trust.esr.edit_person(duplicate, ni_number=trust.esr.details(person)["ni_number"])
    trust.esr.add(duplicate, FIRE, trust.clock.today())
    trust.run_nights(2)
    assert trust.lms.account(trust.account(duplicate)) is None
    assert trust.lms.certified_on(trust.account(person), "FIRE") == trust.ago(-2)


@row(IssueKind.PLACEMENTS, own_bridge=True)
def placement_has_a_mistyped_number(case, trust):
    employer = trust.add_trust("902")
    trust.agree(employer, "placements", "host", "employer")
    doctor = employer.employ()
    employer.esr.add(doctor, FIRE, trust.ago(200))
    entry = {"reference": "D1", "kind": "honorary", "start": trust.ago(1), "employer_vpd": "902"}
    entry |= {name: employer.esr.details(doctor)[name] for name in ("first_name", "last_name", "employee_number")}
    entry |= {"email": "doctor@trust.example"}
    trust.write_register([entry | {"employee_number": "99999999"}])
    case.go_live()
    case.expect(
        "follow the advice for each one", runbook="check the number, last name and birth date with the employer"
    )
    assert "Check employee_number in the register." in trust.run_for_text(
        "people links", "--state", "unlinked", "--trust", trust.vpd
    )

    trust.write_register([entry])
    trust.run_nights()
    assert trust.lms.certified_on(trust.account("N-D1"), "FIRE") == trust.ago(200)


@row(IssueKind.POSTS_UNMATCHED)
def staff_list_leaves_someone_out(case, trust):
    staff = go_live_with_staff_list(case, trust)
    staff.append(trust.employ())
    trust.run_nights()
    put_staff_list(trust, staff[:-1], role="Sister")
    trust.run_nights()
    case.expect("Check the rows and people concerned, and correct the report.", code="no-row")

    put_staff_list(trust, staff, role="Sister")
    trust.run_nights()
    assert [len(trust.lms.jobs(trust.account(person))) for person in staff] == [1] * 4


@row(IssueKind.RESTRICTION, verdict="approve")
@row(IssueKind.RESTRICTION, verdict="reject")
def restriction_is_edited(case, trust, verdict):
    kept, excluded = case.go_live(2)
    trust.esr.edit_assignment(excluded, payroll_name="Agency Weekly")
    trust.settings["people"] = {"exclude": {"payrolls": ["Agency Weekly"]}}
    trust.run_nights()
    case.expect("Check who it affects, then approve or reject it.")

    answer(trust, verdict, "restriction")
    trust.run_nights()
    are_suspended = [trust.lms.account(trust.account(person)).suspended for person in (kept, excluded)]
    assert are_suspended == [False, verdict == "approve"]


@row(IssueKind.RESTRICTION_UNMATCHED)
def excluded_payroll_is_renamed(case, trust):
    excluded = trust.employ()
    trust.esr.edit_assignment(excluded, payroll_name="Agency Weekly")
    trust.settings["people"] = {"exclude": {"payrolls": ["Agency Weekly"]}}
    case.go_live()
    trust.esr.edit_assignment(excluded, payroll_name="Flexible Workers")
    trust.run_nights()
    case.expect("Correct the value in bridge.yaml and approve the restriction.")
    assert trust.run("people restriction show", "--json")["unmatched"]["exclude"]["payrolls"] == ["Agency Weekly"]

    trust.settings["people"] = {"exclude": {"payrolls": ["Flexible Workers"]}}
    trust.write_settings()
    answer(trust, "approve", "restriction")
    trust.run_nights()
    assert trust.lms.account(trust.account(excluded)) is None


@row(IssueKind.LIST_CONFLICTS)
def list_has_two_addresses_for_one_student(case, trust):
    entry = {"reference": "S1", "kind": "student", "first_name": "Elowen", "last_name": "Sample", "start": trust.ago(1)}
    trust.write_register([entry | {"email": "elowen@uni.example"}, entry | {"email": "stranger@uni.example"}])
    case.go_live()
    case.expect("Send the person's rows again, with one address", beside=[IssueKind.CANNOT_SIGN_IN])
    assert trust.lms.account(trust.account("N-S1")).email.endswith(".invalid")

    trust.write_register([entry | {"email": "elowen@uni.example"}])
    trust.run_nights()
    assert trust.lms.account(trust.account("N-S1")).email == "elowen@uni.example"


def erase_leaver(case, trust, before=lambda: None):
    (leaver,) = case.go_live()
    trust.esr.edit_person(leaver, last_name="Quillfeather")
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights(2)
    before()
    trust.run("people erase", leaver, *ERASE, code=None)


@row(IssueKind.ERASURE_UNFINISHED, own_bridge=True)
def record_of_erasures_cannot_be_written(case, trust):
    obstacle = trust.folder / trust.vpd / "erasures.txt"
    erase_leaver(case, trust, before=obstacle.mkdir)
    trust.run_nights()
    case.expect("Fix any incident first.", runbook="waits until it can write", beside=[IssueKind.WORK_STOPPED])
    assert "erasures.txt" in trust.run_for_text("doctor", code=1)

    obstacle.rmdir()
    trust.run_nights()
    assert search(trust, ["Quillfeather"]) == {}


@row(IssueKind.ERASURE_RECORD)
def record_of_erasures_is_damaged(case, trust):
    erase_leaver(case, trust)
    record = trust.folder / trust.vpd / "erasures.txt"
    put_file(record, record.read_bytes()[:-20])
    trust.run_nights()
    case.expect("Follow the runbook's advice for the code.", code="rejected", runbook="Then delete the file.")

    (rejected,) = record.parent.glob("erasures-rejected-*.txt")
    rejected.unlink()
    trust.run_nights()
    assert search(trust, ["Quillfeather"]) == {}


@row(IssueKind.RETENTION_UNSET, own_bridge=True)
def nobody_has_said_how_long_leavers_are_kept(case, trust):
    trust.settings |= {"retention": {}}
    case.go_live()
    case.expect("Then set it, or choose to keep leavers.")

    trust.run("people set-retention", "--keep-leavers", *WHY)
    trust.run_nights()


@row(IssueKind.ERASURES_HELD, own_bridge=True, verdict="approve")
@row(IssueKind.ERASURES_HELD, own_bridge=True, verdict="reject")
def many_leavers_pass_their_retention_period(case, trust, verdict):
    trust.settings |= {"retention": {"leavers_days": 31, "max_erasures": 1}, "calendar": {"days": []}}
    leavers = case.go_live(2)
    for leaver in leavers:
        trust.esr.edit_person(leaver, last_name="Quillfeather")
        trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights()
    trust.clock.set(trust.clock.now() + timedelta(days=32))
    trust.run_nights()
    case.expect("Check their leaving dates and the periods. Then approve or reject the erasures.")

    decide(trust, verdict, "erasures")
    trust.run_nights()
    assert bool(search(trust, ["Quillfeather"])) == (verdict == "reject")
