"""Advice about completions that are sent to ESR."""

from shared.config import WEEKDAYS
from shared.contracts.attention.issues import IssueKind
from tests.acceptance.trust import FIRE, add_years
from tests.advice.case import WHY
from tests.advice.steps import get_folder, pass_training, put_file, write_tomorrows_file
from tests.advice.table import row

NEW_FIRE = "3100101"


def send_training(case, trust):
    """Return a person whose pass has just been sent, and the file that has it."""
    person = pass_training(case, trust)
    trust.run_nights()
    (path,) = get_folder(trust, "to-esr").glob("*_CMP_*")
    return person, path


@row(IssueKind.COMPLETIONS)
def esr_rejects_a_file_that_was_damaged_on_its_way(case, trust):
    person, path = send_training(case, trust)
    put_file(path, path.read_bytes().rpartition(b"TRL")[0])
    trust.run_nights()
    case.expect(
        "Then resend the file's records (`esrbridge completions resend`).",
        code="F005",
        runbook="resolve it with the service desk and resend each file",
    )

    trust.run("completions resend", "--file", path.name, *WHY, "--json")
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


def reject_training(case, trust, code):
    """Return a person whose pass ESR has just rejected with a code. ESR would accept the next attempt."""
    person, _ = send_training(case, trust)
    trust.esr.rejects_with = code
    trust.run_nights()
    trust.esr.rejects_with = ""
    return person


def explain_fire_safety(trust, person):
    subjects = trust.run("people explain", person, "--json")["subjects"]
    return next(subject for subject in subjects if "Fire" in subject["title"])


def decide_case(trust, verdict):
    (task,) = trust.run("tasks list", "--kind", "completions", "--json")["tasks"]
    reference = task["items"][0]["detail"].partition("reference ")[2]
    trust.run(f"completions {verdict}", "--reference", reference, *WHY, "--json")


def end_fire_safety(case, trust):
    """Return a person whose pass ESR has rejected, because it ended the competence with no successor."""
    person, _ = send_training(case, trust)
    trust.esr.end_competence(FIRE, trust.ago(30))
    trust.run_nights()
    return person


@row(IssueKind.COMPLETIONS)
def esr_rejects_a_replaced_competence(case, trust):
    person, _ = send_training(case, trust)
    trust.esr.add_version(FIRE, NEW_FIRE, "NHS|CSTF|Fire Safety - 1 Year|", trust.ago(29))
    trust.esr.end_competence(FIRE, trust.ago(30))
    trust.run_nights()
    case.expect(
        "If ESR has a current version of the competence, change the mapping to that.",
        code="B205",
        beside=[IssueKind.MAPPING_DRAFT],
    )

    trust.run("mappings apply", *WHY, "--json")  # the bridge has drafted that change
    trust.run_nights(2)
    assert trust.esr.days(person, NEW_FIRE) == [trust.ago(5)]


@row(IssueKind.COMPLETIONS)
def ended_competence_has_no_successor(case, trust):
    person = end_fire_safety(case, trust)
    case.expect("If it has none, abandon the completion", code="B205")

    decide_case(trust, "settle")
    trust.run_nights(2)
    assert trust.lms.completions(trust.account(person), "FIRE") == {trust.ago(5)}


@row(IssueKind.COMPLETIONS)
def ended_competence_is_reopened(case, trust):
    person = end_fire_safety(case, trust)
    case.expect("reopen the competence and then resend it", code="B205")

    trust.esr.edit_competence(FIRE, date_to="")
    decide_case(trust, "resend")
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.COMPLETIONS, code="B201", words="Once ESR has it, resend the completion")
@row(IssueKind.COMPLETIONS, code="B204", words="make the competence available, and resend")
@row(IssueKind.COMPLETIONS, code="B210", words="loaded without one, and resend")
@row(IssueKind.COMPLETIONS, code="B212", words="alignment, and resend")
@row(IssueKind.COMPLETIONS, code="R102", words="still rejected after that, resend")
@row(IssueKind.COMPLETIONS, code="Z999", words="Fix the cause and resend")
def cause_is_corrected_in_esr(case, trust, code, words):
    person = reject_training(case, trust, code)
    case.expect(words)

    decide_case(trust, "resend")
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.COMPLETIONS, code="B201")
@row(IssueKind.COMPLETIONS, code="B210")
@row(IssueKind.COMPLETIONS, code="B212")
@row(IssueKind.COMPLETIONS, code="R104")
def cause_cannot_be_corrected(case, trust, code):
    reject_training(case, trust, code)
    case.expect("abandon the completion", code=code)

    decide_case(trust, "settle")
    trust.run_nights()
    assert trust.run("reports outcomes", "--json") == []


@row(IssueKind.COMPLETIONS)
def rejected_training_is_entered_by_hand(case, trust):
    person = reject_training(case, trust, "B201")
    case.expect("Once ESR has it", code="B201")

    trust.esr.add(person, FIRE, trust.ago(5), add_years(trust.ago(5), 2))
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))
    subject = explain_fire_safety(trust, person)
    assert (subject["in_esr"], subject["in_lms"], subject["notes"]) == ("Yes", "Yes", [])


@row(IssueKind.COMPLETIONS)
def rejected_training_is_withdrawn(case, trust):
    person = reject_training(case, trust, "B201")
    case.expect("Once ESR has it", code="B201")

    decide_case(trust, "withdraw")
    trust.run_nights()
    (task,) = trust.run("tasks list", "--json")["tasks"]
    assert (task["what"], task["page"].rpartition("/")[0]) == ("rejection-uncorrected", "completions/references")
    subject = explain_fire_safety(trust, person)
    assert "It was withdrawn by" in subject["notes"][-1]["text"]

    trust.lms.remove(trust.account(person), "FIRE", trust.ago(5))
    trust.run_nights()
    case.assert_trained(person, FIRE)


@row(IssueKind.COMPLETIONS)
def esr_rejects_the_last_name(case, trust):
    person = reject_training(case, trust, "B202")
    case.expect("save their record again. The completion then follows by itself.", code="B202")

    trust.esr.edit_person(person, last_name="Renamed", last_update=f"{trust.clock.today():%Y%m%d}")
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.COMPLETIONS)
def esr_rejects_the_dates(case, trust):
    person = reject_training(case, trust, "B207")
    case.expect("Correct the dates in the LMS. The completion then follows by itself.", code="B207")

    trust.lms.redate(trust.account(person), "FIRE", trust.ago(5), trust.ago(6))
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(6))


@row(IssueKind.COMPLETIONS)
def esr_takes_a_past_date_for_a_future_one(case, trust):
    person = reject_training(case, trust, "B206")
    case.expect("If it is right and has passed, resend the completion.", code="B206")

    decide_case(trust, "resend")
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.COMPLETIONS)
def second_rejection_keeps_the_age(case, trust):
    end_fire_safety(case, trust)
    (first,) = case.expect("abandon the completion", code="B205")

    decide_case(trust, "resend")
    trust.run_nights(esr_runs=False)  # the console sees that the task has gone
    trust.run_nights()
    (again,) = case.expect("abandon the completion", code="B205")
    assert [change for change, _ in trust.received_by_esr()] == ["NEW", "RESEND"]
    assert (again["since"], again["due"]) == (first["since"], first["due"])
    decide_case(trust, "settle")
    trust.run_nights()


@row(IssueKind.ESR_WORKLIST, is_in_feed=True)
@row(IssueKind.ESR_WORKLIST, is_in_feed=False)
def esr_rejects_a_leavers_training(case, trust, is_in_feed):
    trust.esr.reject_leavers()
    person = pass_training(case, trust)
    trust.esr.terminate(person, trust.clock.today())
    trust.run_nights(2)
    case.expect("Give the worklist to the trust's ESR administrator.", runbook="An entry closes when ESR's feed shows")

    (entry,) = trust.run("completions worklist", "--json")
    assert (entry["action"], entry["new_date_from"]) == ("add", str(trust.ago(5)))
    if not is_in_feed:
        trust.run("completions done", "--reference", entry["reference"], *WHY, "--json")
        return
    trust.esr.add(entry["person_id"], FIRE, trust.ago(5), add_years(trust.ago(5), 2))
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.ANSWERS_OVERDUE)
def confirmation_does_not_come(case, trust):
    trust.settings["calendar"] = {"days": list(WEEKDAYS), "latest": "05:00"}
    person, path = send_training(case, trust)
    delayed = path.rename(trust.folder.parent / path.name)
    trust.run_nights(2)
    case.expect("Ask the ESR service desk what happened to the file.", runbook="a late reply still counts")

    delayed.rename(path)
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.ANSWERS_ODD)
def confirmation_has_wrong_totals(case, trust):
    person, _ = send_training(case, trust)
    write_tomorrows_file(trust)
    (path,) = get_folder(trust, "from-esr").glob("*_CMC_*")
    put_file(path, path.read_bytes().replace(b"~SUCCESS~1~1~", b"~SUCCESS~2~2~"))
    trust.run_nights(esr_runs=False)
    case.expect("Follow the advice for its code, and then set the task aside.")

    assert "C107" in trust.run_for_text("completions unmatched")
    trust.run("tasks set-aside", "answers-odd", *WHY, "--json")
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))
