"""An administrator moves a person's number to a new account. The old one was either theirs too, or someone else's."""

from dataclasses import dataclass

from tests.acceptance.established import add_old_account, read_number, read_person
from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING
from tests.support.acceptance.decisions import WHY, list_issues


@dataclass
class Nurse:
    """She has fire safety from ESR, and passed resuscitation in her old account."""

    person: str
    old: int
    new: int = 0


def employ_nurses(trust, count, idnumbers="lms"):
    """The first one's account has had her work address all along."""
    trust.settings["accounts"] = {"link": {"by": "auto"}, "owners": {"idnumber": idnumbers}}
    nurses = []
    for _ in range(count):
        person = trust.employ()
        details = {} if nurses else {"email": read_person(trust, person)["office_email"]}
        nurses.append(Nurse(person, add_old_account(trust, person, **details)))
        trust.esr.add(person, FIRE, trust.ago(40))
        trust.lms.complete(nurses[-1].old, "RESUS", trust.ago(5))
    trust.run_nights(2)
    return nurses


def move_number(trust, nurse, number=None):
    record, own_number = read_person(trust, nurse.person), trust.lms.account(nurse.old).idnumber
    if number is None:
        trust.lms.edit_account(nurse.old, idnumber="")
    names = record["first_name"], record["last_name"]
    nurse.new = trust.lms.add_account(number or own_number, f"new{nurse.person}", *names)
    trust.lms.assign(nurse.new, "RESUS")


def list_questions(trust):
    return {
        match["person_id"]: (match["reason"], [int(account["lms_id"]) for account in match["candidates"]])
        for match in trust.run("accounts matches")
    }


def read_training(trust, nurse):
    """Return the days of fire safety and resuscitation in the new account, and those of resuscitation in ESR."""
    in_lms = [trust.lms.certified_on(nurse.new, name) for name in ("FIRE", "RESUS")]
    return *in_lms, trust.esr.days(nurse.person, RESUSCITATION)


def list_reasons(trust):
    return sorted(reason for reason, _ in trust.received_by_esr())


def test_training_follows_a_person_to_their_second_account(trust):
    answered, unanswered, suspended, deleted, quick = nurses = employ_nurses(trust, 5)
    for nurse in nurses:
        move_number(trust, nurse)
    trust.lms.edit_account(suspended.old, suspended=True)
    trust.lms.delete_account(deleted.old)
    trust.lms.complete(answered.new, "SGA", trust.ago(2))
    trust.lms.complete(quick.old, "SGA", trust.ago(1))  # the bridge has not read this yet
    trust.run("accounts link", quick.person, quick.new, *WHY, code=None)
    trust.run_nights()
    questions = list_questions(trust)
    assert questions.pop(deleted.person)[0] == "account-gone"
    assert questions == {nurse.person: ("number-moved", [nurse.new]) for nurse in (answered, unanswered, suspended)}

    trust.run("accounts link", unanswered.person, unanswered.new, *WHY, code=None)
    for nurse in (answered, suspended, deleted):
        trust.run("accounts link", nurse.person, nurse.new, "--previous", "own", *WHY, code=None)
    trust.run_nights(2)

    assert [read_training(trust, nurse) for nurse in nurses] == [(trust.ago(40), trust.ago(5), [trust.ago(5)])] * 5
    for nurse, day in ((answered, trust.ago(2)), (quick, trust.ago(1))):
        assert (trust.lms.certified_on(nurse.new, "SGA"), trust.esr.days(nurse.person, SAFEGUARDING)) == (day, [day])
    assert (list_reasons(trust), list_issues(trust)) == (["NEW"] * 7, {})
    assert trust.lms.account(answered.old).suspended
    assert trust.lms.account(answered.new).email == read_person(trust, answered.person)["office_email"]


def test_other_answers_withdraw_only_what_is_someone_elses(trust):
    kept, wrong, corrected, mistyped, undone = nurses = employ_nurses(trust, 5)
    for nurse in nurses:
        move_number(trust, nurse)
    trust.lms.complete(undone.new, "SGA", trust.ago(2))
    trust.run_nights()

    trust.run("accounts link", wrong.person, wrong.new, "--previous", "wrong", *WHY, code=None)
    trust.run("accounts new", kept.person, *WHY, code=None)
    trust.lms.edit_account(corrected.new, idnumber="")
    trust.run("accounts link", mistyped.person, 9999, *WHY, code=None)
    trust.run("accounts link", undone.person, undone.new, *WHY, code=None)
    trust.run_nights(2)
    assert list_questions(trust) == {mistyped.person: ("number-moved", [mistyped.new])}
    assert read_training(trust, wrong) == (trust.ago(40), None, [])
    assert not trust.lms.account(wrong.old).suspended
    for nurse in (kept, corrected, mistyped):
        assert read_training(trust, nurse) == (None, None, [trust.ago(5)])
        assert trust.lms.certified_on(nurse.old, "FIRE") == trust.ago(40)

    trust.run("accounts new", mistyped.person, *WHY, code=None)
    trust.run("accounts undo", undone.person, *WHY, code=None)
    trust.run_nights(2)
    assert trust.esr.days(undone.person, RESUSCITATION) == [trust.ago(5)]
    assert trust.esr.days(undone.person, SAFEGUARDING) == []

    trust.run("accounts link", undone.person, undone.old, *WHY, code=None)
    trust.lms.edit_account(undone.old, suspended=False)
    trust.run_nights(2)
    assert [trust.lms.certified_on(undone.old, name) for name in ("FIRE", "RESUS")] == [trust.ago(40), trust.ago(5)]
    assert (list_reasons(trust), list_issues(trust)) == (["NEW"] * 6 + ["WITHDRAWAL"] * 2, {})


def test_passes_that_followed_someone_into_the_wrong_account_are_a_task_once_its_owner_is_linked(trust):
    (nurse,) = employ_nurses(trust, 1)
    move_number(trust, nurse)
    trust.run("accounts link", nurse.person, nurse.new, "--previous", "own", *WHY, code=None)
    trust.run_nights(2)
    assert trust.lms.certified_on(nurse.new, "RESUS") == trust.ago(5)
    trust.run("accounts link", nurse.person, nurse.old, "--previous", "wrong", *WHY, code=None)
    owner = trust.employ()
    trust.run_nights()
    trust.run("accounts link", owner, nurse.new, "--confirm", *WHY, code=None)
    trust.run_nights(2)
    (difference,) = trust.run("reconciliation list")
    assert (difference["person_id"], difference["code"]) == (owner, "copy-left-over")

    trust.run("reconciliation repair", difference["id"], *WHY, code=None)
    trust.run_nights()
    assert trust.lms.certified_on(nurse.new, "RESUS") is None
    assert [trust.esr.days(person, RESUSCITATION) for person in (nurse.person, owner)] == [[trust.ago(5)], []]


def test_number_is_followed_where_the_bridge_owns_idnumbers(trust):
    by_key, by_number, wrong = nurses = employ_nurses(trust, 3, idnumbers="bridge")
    move_number(trust, by_key)
    for nurse in (by_number, wrong):
        move_number(trust, nurse, read_number(trust, nurse.person))
    trust.run_nights()
    assert list_questions(trust) == {nurse.person: ("number-moved", [nurse.new]) for nurse in nurses}

    for nurse, previous in ((by_key, "own"), (by_number, "own"), (wrong, "wrong")):
        trust.run("accounts link", nurse.person, nurse.new, "--previous", previous, *WHY, code=None)
    trust.run_nights(2)

    for nurse in (by_key, by_number):
        assert read_training(trust, nurse) == (trust.ago(40), trust.ago(5), [trust.ago(5)])
    assert (read_training(trust, wrong), list_issues(trust)) == ((trust.ago(40), None, []), {})


def test_question_holds_nothing_back_and_is_not_asked_without_a_reason(trust):
    chooser = trust.employ()
    record = read_person(trust, chooser)
    add_old_account(trust, chooser)
    chosen = trust.lms.add_account("", record["employee_number"], record["first_name"], record["last_name"])
    leaver, mistyped, closed = employ_nurses(trust, 3)
    trust.run("accounts link", chooser, chosen, *WHY, code=None)
    for nurse in (leaver, mistyped, closed):
        move_number(trust, nurse)
    trust.lms.edit_account(mistyped.new, firstname="Quentin", lastname="Stranger")
    trust.lms.edit_account(closed.new, suspended=True)
    trust.run_nights()

    trust.lms.complete(leaver.old, "SGA", trust.ago(1))
    trust.esr.terminate(leaver.person, trust.clock.today())
    trust.run_nights(2)

    assert list(list_questions(trust)) == [leaver.person]
    assert trust.lms.account(leaver.old).suspended
    assert trust.esr.days(leaver.person, SAFEGUARDING) == [trust.ago(1)]
