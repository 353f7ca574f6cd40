"""False training is recalled with one approval, stays away, and comes back with an undo."""

import csv

from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, account
from tests.released.folder import open_released_folder
from tests.support.cli import run_cli

HOLD_EVERY_WITHDRAWAL = {"max_changes_always": 0, "max_changes_percent": 0}


def open_recall(trust, *selection):
    return trust.run("completions recall open", *selection, "--why", "false")["number"]


def decide(trust, verdict, number, *options):
    hold = trust.run("approvals show", f"recall-{number}", "--json")
    decision = ("--checksum", hold["checksum"], "--why", "checked", "--json")
    return trust.run(f"approvals {verdict}", hold["id"], *decision, *options)


def show(trust, number, name="all"):
    rows = trust.run("completions recall show", number, "--list", name)["rows"]
    return {row["person_id"]: (row["in_esr"], row["in_lms"]) for row in rows}


def list_holds(trust):
    return [hold["id"] for hold in trust.run("approvals list", "--json")["holds"]]


def test_a_mapping_that_was_corrected_earlier_is_recalled_on_both_sides_and_undone(trust):
    right = trust.settings["mappings"]
    wrong = {"competence_id": SAFEGUARDING, "certification": "FIRE"}
    trust.settings["reconciliation"] = HOLD_EVERY_WITHDRAWAL
    learner, leaver, expert = (trust.employ() for _ in range(3))
    day = trust.ago(20)
    trust.esr.add(expert, SAFEGUARDING, day)
    trust.run_nights()
    trust.apply_mappings("--confirm", mappings=[*right[1:], wrong])
    for person in (learner, leaver):
        trust.lms.complete(account(person), "FIRE", day)
    trust.run_nights(2)
    mapping = ("--competence", SAFEGUARDING, "--certification", "FIRE")
    assert "still in force" in trust.run_for_text("completions recall open", *mapping, "--why", "x", code=2)
    trust.run("mappings undo", "--why", "wrong", "--confirm")
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights()

    def look():
        wrong_copies = [trust.lms.completions(account(learner), "SGA"), trust.lms.completions(account(expert), "FIRE")]
        return [set(trust.esr.days(learner, SAFEGUARDING)), *wrong_copies]

    number = open_recall(trust, *mapping)
    trust.run_nights()
    assert (list_holds(trust), "recall-waiting" in str(trust.report), look()) == (
        ["recall-1"],
        True,
        [{day}] * 3,
    )
    assert show(trust, number)[expert] == ("origin", "copy")

    decide(trust, "approve", number)
    assert show(trust, number, "outstanding").keys() == {learner, leaver}
    trust.run_nights(2)
    assert (look(), trust.esr.days(leaver, SAFEGUARDING), list_holds(trust)) == ([set()] * 3, [], [])
    assert (trust.esr.days(learner, FIRE), trust.lms.completions(account(expert), "SGA")) == ([day], {day})
    assert trust.compliance().keys() == {(learner, FIRE), (expert, SAFEGUARDING)}
    assert (show(trust, number, "untrained").keys(), show(trust, number, "outstanding")) == ({learner, expert}, {})
    lacks = {row["person_id"]: row["lacks"] for row in trust.run("completions recall show", number, "--json")["rows"]}
    assert ("Safeguarding" in lacks[learner], "Fire" in lacks[expert]) == (True, True)
    download = trust.folder.parent / "left.csv"
    trust.run_for_text("completions recall show", number, "--list", "left", "--output", download)
    rows = csv.DictReader(download.read_text("utf-8-sig").splitlines())
    assert [(row["Person ID"], row["Name"]) for row in rows] == [(leaver, "")]

    trust.run("completions recall undo", number, "--why", "it was right")
    trust.run_nights(2)
    assert (look(), trust.people_needing_attention()) == ([{day}, set(), {day}], set())


def test_correcting_a_mapping_certifies_nobody_through_esr_s_echo(trust):
    right = trust.settings["mappings"]
    trust.settings["mappings"] = [{"competence_id": SAFEGUARDING, "certification": "FIRE", "confirmed": True}]
    learner, day = trust.employ(), trust.ago(20)
    trust.run_nights()
    trust.lms.complete(account(learner), "FIRE", day)
    trust.run_nights(2)
    trust.settings["mappings"] = right
    trust.run_nights()
    assert (trust.esr.days(learner, SAFEGUARDING), trust.lms.completions(account(learner), "SGA")) == ([day], set())


def test_a_night_s_false_renewals_give_way_to_earlier_training_and_stay_away(trust):
    trust.settings["reconciliation"] = HOLD_EVERY_WITHDRAWAL
    in_lms, in_esr, deleted, genuine = (trust.employ() for _ in range(4))
    old, false, later = trust.ago(200), trust.ago(20), trust.ago(2)
    trust.esr.add(in_esr, FIRE, old)
    trust.run_nights()
    trust.lms.complete(account(in_lms), "FIRE", old)
    trust.run_nights(2)
    before = trust.compliance()
    trust.lms.complete(account(in_lms), "FIRE", false)
    trust.lms.complete(account(genuine), "RESUS", false)
    trust.esr.add(in_esr, FIRE, false)
    element = trust.esr.add(deleted, FIRE, false)
    trust.run_nights()
    night = trust.clock.today()
    brought, sent = (max((trust.folder / trust.vpd).glob(name)).name for name in ("from-esr/*_CSC_*", "to-esr/*_CMP_*"))
    trust.esr.delete(element)
    trust.run_nights()
    trust.run("files request", "--why", "check")
    trust.run_nights()

    for name, people in ((brought, {in_esr, deleted}), (sent, {in_lms, genuine})):
        number = open_recall(trust, "--file", name)
        assert show(trust, number).keys() == people
        decide(trust, "reject", number)
    number = open_recall(trust, "--since", night, "--until", night)
    assert decide(trust, "reject", number, "--only", genuine)["waiting"] == 3
    decide(trust, "approve", number)
    trust.run("admin resync", "--why", "check")
    trust.run("files request", "--why", "check")
    trust.run_nights(2)
    trust.run("reconciliation run", "--json")

    assert (trust.esr.days(in_lms, FIRE), trust.esr.days(genuine, RESUSCITATION)) == ([old], [false])
    assert [trust.lms.certified_on(account(person), "FIRE") for person in (in_esr, deleted)] == [old, None]
    assert {key: until for key, until in trust.compliance().items() if key[0] != genuine} == before
    assert show(trust, number, "origins") == {in_lms: ("withdrawn", "origin"), in_esr: ("origin", "nothing")}
    assert "recall-origins" in str(trust.report)
    assert (show(trust, number, "untrained").keys(), list_holds(trust)) == ({deleted}, [])

    trust.lms.complete(account(in_lms), "FIRE", later)
    trust.run("completions recall undo", number, "--only", in_esr, "--why", "certificate seen")
    trust.run_nights(2)
    assert (trust.esr.days(in_lms, FIRE), trust.lms.certified_on(account(in_esr), "FIRE")) == ([old, later], false)
    assert trust.people_needing_attention() == set()


def test_a_recall_holds_when_records_are_merged_before_or_after_it(trust):
    trust.settings["reconciliation"] = HOLD_EVERY_WITHDRAWAL
    trust.esr.accept_earlier_training()
    applicant, day = trust.esr.add_applicant(trust.ago(-3)), trust.ago(5)
    trust.run_nights()
    for course in ("FIRE", "SGA"):
        trust.lms.complete(account(applicant), course, day)
    employee = trust.esr.add_likely_duplicate(applicant)
    trust.run_nights()
    decide(trust, "approve", open_recall(trust, "--course", "FIRE"))
    trust.run("people same", applicant, employee, "--why", "one person")
    trust.run_nights(2)
    assert (trust.esr.days(employee, FIRE), trust.esr.days(employee, SAFEGUARDING)) == ([], [day])

    number = open_recall(trust, "--since", trust.first_day)
    decide(trust, "approve", number)
    trust.run_nights(2)
    assert (trust.esr.days(employee, SAFEGUARDING), trust.compliance(), list_holds(trust)) == ([], {}, [])

    trust.run("completions recall undo", number, "--why", "genuine")
    trust.run_nights(2)
    assert trust.esr.days(employee, SAFEGUARDING) == [day]


def test_training_that_release_0_3_stored_is_recalled_and_mistakes_change_nothing(tmp_path):
    with open_released_folder("0.3.0", tmp_path) as folder:

        def run(command):
            return folder.run(f"{command} --trust 901 --json")["json"]

        def refuse(command, *options):
            return run_cli(*command.split(), folder.path, *options, "--trust", "901", "--why", "x", code=2).output

        for selection, message in (
            ((), "select the training"),
            (("--course", "FIER"), "no training matches"),
            (("--file", "none.DAT", "--course", "FIRE"), "no training matches"),
            (("--course", "", "--since", "2020-01-01"), "course"),
            (("--competence", FIRE), "needs both"),
            (("--until", "2030-01-01"), "needs a first day"),
        ):
            assert message in refuse("completions recall open", *selection)
        assert run("completions recall open FOLDER --since 2020-01-01 --why false")["number"] == 1
        shown = run("completions recall show FOLDER 1")
        assert {("copy", "origin"), ("origin", "copy")} <= {(row["in_esr"], row["in_lms"]) for row in shown["rows"]}
        assert "another checksum" in refuse("approvals approve", "recall-1", "--checksum", "0")
        assert "nothing was" in refuse(
            "approvals approve", "recall-1", "--checksum", shown["checksum"], "--only", "id:1"
        )
        assert "no approved" in refuse("completions recall undo", "1")

        run(f"approvals approve FOLDER recall-1 --checksum {shown['checksum']} --why checked")
        for _ in range(2):
            folder.run_night()
        assert run("completions recall show FOLDER 1 --list outstanding")["rows"] == []
