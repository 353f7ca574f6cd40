"""A held change leaves only by a decision on what was shown, and a repair can be undone."""

from tests.acceptance.trust import FIRE, account
from tests.support.acceptance.decisions import list_issues
from tests.support.acceptance.holds import WHY, decide, list_holds, show


def list_suspended(trust, people):
    return [person for person in people if trust.lms.account(account(person)).suspended]


def list_edited(trust, people):
    return [person for person in people if trust.lms.account(account(person)).last_name == "Edited"]


def hold_suspensions(trust, count, limit, others=0):
    """Return the employees, of whom the first ``count`` have left."""
    trust.settings["accounts"] = {"max_suspensions_always": limit}
    people = [trust.employ() for _ in range(count + others)]
    trust.run_nights()
    for person in people[:count]:
        trust.esr.terminate(person, trust.clock.today())
    trust.run_nights()
    return people


def test_approval_does_not_cover_people_who_took_the_place_of_those_shown(trust):
    people = hold_suspensions(trust, 4, limit=2, others=4)
    checksum = show(trust, "suspensions")["checksum"]
    for shown, other in zip(people[:4], people[4:], strict=True):
        trust.esr.rehire(shown)
        trust.esr.terminate(other, trust.clock.today())
    trust.run_nights()

    output = trust.run_for_text("approvals approve", "suspensions", "--checksum", checksum, *WHY, code=2)
    assert "none of the changes with this checksum" in output
    trust.run_nights()
    assert list_suspended(trust, people) == []

    decide(trust, "approve", show(trust, "suspensions"))
    assert list_suspended(trust, people) == people[4:]


def test_decision_covers_only_those_who_were_named_and_shown_and_the_rest_stay_held(trust):
    people = hold_suspensions(trust, 4, limit=2, others=3)
    shown, late = people[:4], people[4:]
    hold = show(trust, "suspensions")
    for person in late:
        trust.esr.terminate(person, trust.clock.today())
    trust.run_nights()

    decide(trust, "approve", hold, "--only", ", ".join(shown[:2]), "--only", shown[2])
    assert list_suspended(trust, people) == shown[:3]
    trust.run_nights()
    assert (list_suspended(trust, people), list_holds(trust)["suspensions"]["count"]) == (shown[:3], 4)

    result = decide(trust, "approve", hold)
    assert (result["decided"], result["waiting"], list_suspended(trust, people)) == (1, 3, shown)


def test_mistakes_decide_nothing_and_the_printed_commands_work(trust):
    people = hold_suspensions(trust, 3, limit=2)
    checksum = list_holds(trust)["suspensions"]["checksum"]

    for arguments, message in (
        (("suspensions", "--checksum", checksum[:-1]), "no such checksum"),
        (("suspensions", "--checksum", ""), "checksum"),
        (("suspension", "--checksum", checksum), "no hold with this ID"),
        (("repairs", "--checksum", checksum), "no such checksum"),
        (("suspensions", "--checksum", checksum, "--only", f"{people[0]},id:404"), "still waits for 404"),
        (("suspensions", "--checksum", checksum, "--only", ""), "not an empty value"),
    ):
        assert message in trust.run_for_text("approvals approve", *arguments, *WHY, code=2)
    unknown = ("suspensions", "--checksum", checksum, "--only", f"{people[0]},404")
    assert "NO_SUCH_PERSON" in trust.run_for_text("approvals approve", *unknown, *WHY, code=1)
    assert "no hold with this ID" in trust.run_for_text("approvals show", "suspension", code=2)
    trust.run_nights()
    assert list_suspended(trust, people) == []

    assert f"next: esrbridge approvals show {trust.folder} suspensions" in trust.run_for_text("approvals list")
    lines = trust.run_for_text("approvals show", "suspensions").splitlines()
    assert [line.split()[1] for line in lines[1:4]] == [f"{person}:" for person in people]
    options = lines[4].partition("#")[0].partition(str(trust.folder))[2].split()
    assert trust.run_for_text("approvals approve", *options) == "Approved 3 changes in suspensions.\n"
    assert list_suspended(trust, people) == people
    assert trust.run_for_text("approvals list").startswith("Nothing is waiting for approval.")


def test_held_leavers_keep_their_ward_and_every_count_is_what_a_decision_covers(trust):
    people = hold_suspensions(trust, 4, limit=2)
    change = show(trust, "suspensions", "--reveal")["changes"][0]
    assert all(change[name] for name in ("name", "employee_number", "ward", "last_day"))

    assert decide(trust, "reject", show(trust, "suspensions"), "--only", people[0])["decided"] == 1
    assert "3 changes waiting and 1 rejected" in trust.run_for_text("approvals show", "suspensions")
    result = decide(trust, "reject", show(trust, "suspensions"), "--only", ",".join(people[:2]))
    assert (result["decided"], result["waiting"]) == (1, 2)


def test_go_live_stage_is_written_only_as_it_was_shown(trust):
    trust.settings["mode"] = "plan"
    people = [trust.employ()]
    trust.run_nights()
    trust.run("go-live plan", "--json")
    hold = show(trust, "go-live-accounts")
    assert {change["person_id"] for change in hold["changes"]} - {""} == set(people)
    decide(trust, "reject", hold)
    people.append(trust.employ())
    trust.esr.add(people[0], FIRE, trust.ago(30))
    trust.run_nights()

    plan = decide(trust, "approve", hold, code=1)["plan"]
    assert plan["state"] == "stale"
    assert plan["counts"]["training"], "the plan that is shown instead has every stage"
    assert [trust.lms.account(account(person)) for person in people] == [None, None]

    decide(trust, "approve", list_holds(trust)["go-live-accounts"])
    assert all(trust.lms.account(account(person)) for person in people)
    assert list(list_holds(trust)) == ["go-live-training", "go-live-completions"]


def test_overwritten_edit_is_kept_and_can_be_put_back(trust):
    first, *_ = people = [trust.employ() for _ in range(3)]
    trust.run_nights()
    for person in people:
        trust.lms.edit_account(account(person), last_name="Edited")
    trust.run_nights()
    day = trust.clock.today().isoformat()
    assert list_edited(trust, people) == []

    masked = trust.run("reconciliation overwritten", "--day", day)
    assert ([value["person_id"] for value in masked], "Edited" in str(masked)) == (people, False)
    (value,) = trust.run("reconciliation overwritten", first, "--reveal")
    assert ("Edited" in value["before"], value["can_undo"]) == (True, True)
    assert "is 3, not 1" in trust.run_for_text("reconciliation undo", "--day", day, *WHY, code=2)
    assert "give a person, a key" in trust.run_for_text("reconciliation undo", *WHY, code=2)

    trust.run("reconciliation undo", first, *WHY)
    assert list_edited(trust, people) == [first]
    trust.run("reconciliation undo", "--day", day, "--expected", 2, *WHY)
    trust.run_nights()
    assert (list_edited(trust, people), list_issues(trust)) == (people, {})
