"""Advice about failed records."""

from unittest.mock import patch

from shared.contracts.attention.issues import IssueKind
from tests.acceptance.trust import FIRE
from tests.advice.case import WHY
from tests.advice.steps import get_number, put_export, save_profile, set_aside, skip_days
from tests.advice.table import row
from tests.support.acceptance.holds import answer

SHORT_NAMES = "extends: esr-cstf\nrecords: {PRA: {change: [last_name X(20) M]}}\n"
LONG_NAME = "Featherstonehaugh-Cholmondeley"


def plan(trust, *options):
    return trust.run("dead plan", "--all", *options, *WHY, "--json")["operation"]


def list_letters(trust):
    return [(letter["id"], letter["first_at"]) for letter in trust.run("dead list", "--json")]


@row(IssueKind.RECORDS_FAILING)
def profile_is_too_strict(case, trust):
    trust.settings["profile"] = save_profile(trust, SHORT_NAMES)
    people = case.go_live(24)
    for index, person in enumerate(people):
        trust.esr.edit_person(person, last_name=LONG_NAME if index < 15 else "Short")
    trust.run_nights()
    case.expect(
        "`esrbridge dead groups` lists the failed records",
        "correct the profile and replay them with `esrbridge dead plan --all` and `esrbridge dead run`",
        code="R102",
        runbook="esrbridge dead plan TARGET --all --code CODE --why REASON esrbridge dead run TARGET NUMBER",
    )

    assert [group["code"] for group in trust.run("dead groups", "--json")] == ["R102"]
    save_profile(trust, SHORT_NAMES.replace("20", "150"))
    trust.run("dead run", plan(trust), "--json")
    trust.run_nights()
    assert {trust.lms.account(trust.account(person)).last_name for person in people[:15]} == {LONG_NAME}


@row(IssueKind.RECORDS_FAILING)
def values_are_wrong_in_esr(case, trust):
    people = case.go_live(12)
    names = {person: trust.esr.details(person)["last_name"] for person in people}
    for person in people:
        trust.esr.edit_person(person, last_name="")
    trust.run_nights()
    case.expect("Otherwise have them corrected and sent again.")

    for person, name in names.items():
        trust.esr.edit_person(person, last_name=name)
    trust.run_nights()
    assert {person: trust.lms.account(trust.account(person)).last_name for person in people} == names


@row(IssueKind.RECORDS_FAILING)
def export_has_lost_its_numbers(case, trust):
    people = case.go_live(10)
    put_export(trust, [f"C{person},,FIRE,{trust.ago(5)}" for person in people])
    trust.run_nights()
    case.expect(
        "Correct the export and send it again. Then discard the failed records with "
        "`esrbridge dead plan --all --code L113 --discard`.",
    )

    put_export(trust, [f"C{person},{get_number(trust, person)},FIRE,{trust.ago(5)}" for person in people])
    trust.run("dead run", plan(trust, "--code", "L113", "--discard"), "--json")
    trust.run_nights(2)
    assert all(trust.esr.days(person, FIRE) == [trust.ago(5)] for person in people)


@row(IssueKind.DEAD_LETTERS)
def export_repeats_students(case, trust):
    (person,) = case.go_live()
    rows = [f"C1,{get_number(trust, person)},FIRE,{trust.ago(5)}"]
    rows += [f"S{day},{'Student' if day % 3 else ''},FIRE,{trust.ago(day)}" for day in range(12)]
    seen = []
    for _ in range(2):
        put_export(trust, rows)
        trust.run_nights()
        (task,) = case.expect("say so once: add 'ignore_rows_without: user_idnumber' to the export's profile")
        seen.append((task["key"], task["number"], task["since"], task["due"], list_letters(trust)))
    assert (seen[0], task["number"], task["owner"]) == (seen[1], 12, "learning")

    profile = save_profile(trust, "extends: esrbridge-completions\nignore_rows_without: user_idnumber\n")
    trust.settings["lms"] = trust.lms.lms_settings | {"completions_profile": profile}
    put_export(trust, rows)
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.DEAD_LETTERS)
def export_repeats_mistakes(case, trust):
    """The bridge refuses an unreadable date when it reads the file, and a future one later, in another service."""
    redated, ahead, renumbered, edited = people = case.go_live(4)
    day = trust.ago(5)
    true_rows = {person: f"C{person},{get_number(trust, person)},FIRE,{day}" for person in people}
    earlier = f"E1,{get_number(trust, ahead)},FIRE,{trust.ago(400)}"
    rows = {
        redated: true_rows[redated].replace(str(day), "2026-02-30"),
        ahead: true_rows[ahead].replace(str(day), "2062-03-05"),
        renumbered: f"C{renumbered},{get_number(trust, renumbered)}x,FIRE,{day}",
        edited: true_rows[edited].replace(str(day), "5th of March"),
    }
    put_export(trust, [earlier, *rows.values()])
    trust.run_nights()
    letters = list_letters(trust)
    put_export(trust, [*rows.values(), earlier])
    trust.run_nights()
    tasks = case.expect("Correct the record where it was entered.")
    assert (list_letters(trust), len(tasks)) == (letters, 4)
    assert [task["code"] for task in tasks if "discard" in task["advice"]] == []

    trust.run("dead discard", letters[2][0], *WHY, "--json")
    trust.run("dead edit", letters[3][0], "--set", f"completed_at={day}", "--replay", *WHY, "--json")
    # The export has the discarded row once more, and the edited one for good.
    put_export(trust, [earlier, rows[renumbered], *(true_rows | {edited: rows[edited]}).values()])
    trust.run_nights(2)
    assert [trust.esr.days(person, FIRE)[-1:] for person in people] == [[day]] * 4


@row(IssueKind.COMPLETIONS_PARKED)
def export_repeats_unknown_numbers(case, trust):
    """One number is mistyped. The other is that of someone whom HR enters late."""
    (person,) = case.go_live()
    rows = [f"C1,77000001,FIRE,{trust.ago(5)}", f"C2,77000002,FIRE,{trust.ago(5)}"]
    for days in (0, 6):
        skip_days(trust, days)
        put_export(trust, rows)
        trust.run_nights()
    skip_days(trust, 1)
    late = trust.employ()
    trust.esr.edit_person(late, employee_number="77000002")
    put_export(trust, rows)
    trust.run_nights()
    (task,) = case.expect("and send the completion again under its reference.")
    assert task["number"] == 1

    put_export(trust, [rows[0].replace("77000001", get_number(trust, person)), rows[1]])
    trust.run_nights(2)
    assert [trust.esr.days(learner, FIRE) for learner in (person, late)] == [[trust.ago(5)]] * 2


@row(IssueKind.DEAD_LETTERS)
def starter_has_no_surname(case, trust):
    case.go_live()
    starter = trust.esr.add_employee(trust.clock.today())
    trust.esr.edit_person(starter, last_name="")
    trust.run_nights()
    trust.run("files request", *WHY, "--json")
    trust.run_nights(2)
    (task,) = case.expect("Correct it in ESR.")
    assert (task["owner"], len(list_letters(trust))) == ("hr", 1)

    trust.esr.edit_person(starter, last_name="Example")
    trust.run_nights()
    assert trust.lms.account(trust.account(starter)).last_name == "Example"


@row(IssueKind.REPLAYS)
def replay_halts(case, trust):
    """The LMS's clock is ahead, so its completions fail until their day is near."""
    people = case.go_live(7)
    day = trust.ago(-4)
    put_export(trust, [f"C{person},{get_number(trust, person)},FIRE,{day}" for person in people])
    trust.run_nights()
    number = plan(trust)
    trust.run("dead run", number, "--json", code=None)
    case.expect(
        "Fix the cause, and continue with `esrbridge dead resume`.",
        "Then replay the records that failed again with a new plan.",
        code="halted",
        beside=[IssueKind.DEAD_LETTERS],
    )

    trust.run_nights(2)
    trust.run("dead resume", number, *WHY, "--json")
    trust.run("dead run", plan(trust), "--json")
    trust.run_nights()
    assert all(trust.esr.days(person, FIRE) == [day] for person in people)


@row(IssueKind.REPLAYS, verdict="approve")
@row(IssueKind.REPLAYS, verdict="reject")
def discard_needs_a_second_person(case, trust, verdict):
    (person,) = case.go_live()
    rows = [f"S{day},,FIRE,{trust.ago(day)}" for day in range(11)]
    put_export(trust, [*rows, f"C1,{get_number(trust, person)},FIRE,{trust.ago(5)}"])
    trust.run_nights()
    number = plan(trust, "--discard")
    case.expect(
        "to approve or reject it. Once it is approved, start it on its page or with `esrbridge dead run`.",
        code="proposed",
        beside=[IssueKind.DEAD_LETTERS],
    )

    with patch("getpass.getuser", return_value="a.colleague"):
        answer(trust, verdict, f"plan-{number}")
    if verdict == "reject":
        assert len(list_letters(trust)) == 11
        set_aside(case, IssueKind.DEAD_LETTERS)
        return
    trust.run("dead run", number, "--json")
