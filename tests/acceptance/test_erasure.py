"""An erased person is gone from the bridge and stays gone, while ESR, the LMS and other trusts keep what they have."""

from datetime import timedelta

import pytest

from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, account
from tests.support.acceptance.erasure import ERASE, list_causes, search
from tests.support.personal_data import search_files

REGISTERS = {"settings.erased_people", "settings.erasure_tasks", "outbound.erased_suspensions"}
IDENTITY = {"first_name": "Zebedee", "last_name": "Quillfeather", "office_email": "zq.1971@trust.example"}


def list_issues(trust):
    return [issue["what"] for issue in trust.report["trusts"][trust.vpd]["needs_somebody"]]


@pytest.mark.usefixtures("own_database")
def test_leaver_is_erased_stays_erased_and_gets_their_account_back_when_rehired(trust):
    trust.settings["accounts"] = {"jobs": True}
    person, colleague = trust.employ(), trust.employ()
    trust.esr.edit_person(person, **IDENTITY)
    trust.esr.add(person, FIRE, trust.ago(200))
    trust.run_nights()
    trust.lms.complete(account(person), "RESUS", completed := trust.clock.today())
    trust.lms.complete(account(colleague), "RESUS", completed)  # so that ESR confirms both in one file
    details = trust.esr.details(person)
    born = details["date_of_birth"]
    values = [*IDENTITY.values(), details["ni_number"], details["employee_number"], born]
    values.append(f"{born[:4]}-{born[4:6]}-{born[6:]}")
    assert "works for the trust" in trust.run("people erase", person, "--json", code=1)["refusals"][0]
    trust.esr.terminate(person, trust.clock.today())
    trust.run_nights()
    assert trust.run("people erase", person, "--json", code=1)["waits"] == [
        "a completion of theirs is still on its way to ESR"
    ]
    trust.run_nights()
    before = search(trust, values)
    assert {"people.facts", "competency.staff", "outbound.observed_accounts", "outbound.outfiles"} <= before.keys()
    assert search_files(trust.folder / "state" / "postgres", values)
    user, sent = trust.lms.account(account(person)), trust.received_by_esr()

    report = trust.run("people erase", person, *ERASE)

    assert (report["erased_on"], report["unfinished"]) == (trust.clock.today().isoformat(), [])
    assert report["rows"].keys() == {"ingest", "people", "competency", "outbound", "confirmations"}
    assert search(trust, values) == {}
    assert search_files(trust.folder / "state" / "postgres", values) == {}

    trust.run("admin resync", "--why", "a test")
    trust.run("files request", "--why", "a test")
    trust.run_nights(2)

    assert search(trust, values) == {}
    assert search(trust, [person]).keys() == REGISTERS
    assert (trust.report["exit"], list_issues(trust), trust.people_needing_attention()) == (0, [], set())
    assert (trust.lms.account(account(person)), trust.received_by_esr()) == (user, sent)
    assert [trust.lms.certified_on(user.id, name) for name in ("FIRE", "RESUS")] == [trust.ago(200), completed]

    trust.esr.rehire(person)
    trust.esr.add(person, SAFEGUARDING, rehired := trust.clock.today())
    trust.run_nights()
    trust.clock.set(trust.clock.now() + timedelta(hours=25))  # training waits a day for the account's own history
    trust.run("once", "--json", code=None)

    back = trust.lms.account(account(person))
    assert (back.id, back.suspended) == (user.id, False)
    assert list_causes(trust) == [
        ("full-file-needed", "returned-after-erasure"),
        ("outcome-missed", "lms-training-reaches-esr"),  # only a full file shows that ESR has the old completion
    ]
    assert trust.lms.certified_on(user.id, "SGA") == rehired
    assert (trust.received_by_esr(), trust.esr.days(person, RESUSCITATION)) == (sent, [completed])

    trust.run("files request", "--why", "a rehire")
    trust.run_nights(2)

    assert (list_issues(trust), trust.received_by_esr()) == ([], sent)
    assert {FIRE, RESUSCITATION, SAFEGUARDING} == {key for owner, key in trust.compliance() if owner == person}


@pytest.mark.own_bridge
def test_someone_else_under_an_erased_persons_id_does_not_get_the_account(trust):
    student = {"reference": "S1", "kind": "student", "first_name": "Zelda", "last_name": "Quillfeather"}
    student |= {"start": trust.ago(100), "end": "", "email": "zq@student.example"}
    newcomer = student | {"first_name": "Yusuf", "last_name": "Vantongeren", "email": "yv@student.example"}
    trust.write_register([student])
    employee, colleague = trust.employ(), trust.employ()
    trust.run_nights()
    trust.lms.complete(account("N-S1"), "FIRE", completed := trust.clock.today())
    for person in (employee, colleague):
        trust.lms.complete(account(person), "RESUS", completed)
    trust.write_register([student | {"end": completed}])
    trust.esr.terminate(employee, completed)
    trust.run_nights()
    for person in ("N-S1", employee):
        trust.run("people erase", person, *ERASE, "--force")  # so ESR's confirmation comes afterwards
    accounts = trust.lms.accounts()

    trust.write_register([newcomer | {"reference": "s1"}])
    trust.esr.rehire(employee)
    trust.esr.edit_person(employee, first_name="Xanthe", date_of_birth="19990909", ni_number="QQ999123C")
    trust.run_nights()

    assert trust.lms.accounts() == accounts
    assert ("dead-letters", "") in list_causes(trust)
    assert trust.report["trusts"][trust.vpd]["dead_letters"] == {"L202": 2}

    trust.write_register([student, newcomer | {"reference": "S2"}])
    trust.run("people readmit", employee, "--why", "HR confirms that it is the same person")
    trust.run("files request", "--why", "a rehire")
    trust.run_nights(2)

    assert [trust.lms.account(account(key)).suspended for key in ("N-S1", "N-S2", employee)] == [False] * 3
    assert [trust.lms.certified_on(account(key), "FIRE") for key in ("N-S1", "N-S2")] == [completed, None]
    assert list_issues(trust) == ["dead-letters"]


@pytest.mark.own_bridge
def test_other_trust_keeps_the_account_and_the_training_that_crossed(trust):
    other = trust.add_trust("902")
    trust.agree(other, "shared-site")
    trust.esr.accept_earlier_training()
    first = trust.employ()
    other.employ()
    trust.run_nights()
    second = other.esr.add_employee(trust.clock.today(), same_person_as=first)
    other.esr.add(second, SAFEGUARDING, trust.ago(100))
    trust.run_nights(2)
    number = other.esr.details(second)["employee_number"]
    other.esr.terminate(second, trust.clock.today())
    trust.run_nights()
    user, sent = trust.lms.account(account(first)), trust.received_by_esr()

    report = other.run("people erase", second, *ERASE)
    trust.run_nights(2)

    assert any(note.startswith("Trust 901's own record") for note in report["remains"])
    assert search(other, [number]) == {}
    assert (trust.lms.account(user.id), trust.received_by_esr()) == (user, sent)
    assert (trust.lms.certified_on(user.id, "SGA"), trust.esr.days(first, SAFEGUARDING)) == (
        trust.ago(100),
        [trust.ago(100)],
    )
    assert [link["state"] for link in trust.run("people links")] == ["ended"]
    assert (list_issues(trust), list_issues(other)) == ([], [])
