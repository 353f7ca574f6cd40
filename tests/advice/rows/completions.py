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


@row(IssueKind.COMPLETIONS)
def esr_rejects_an_ended_competence(case, trust):
    person, _ = send_training(case, trust)
    trust.esr.add_version(FIRE, NEW_FIRE, "NHS|CSTF|Fire Safety - 1 Year|", trust.ago(29))
    trust.esr.end_competence(FIRE, trust.ago(30))
    trust.run_nights()
    case.expect(
        "Change the mapping to the current version of the competence, then send again.",
        code="B205",
        beside=[IssueKind.MAPPING_DRAFT],
    )

    trust.run("mappings apply", *WHY, "--json")  # the bridge has drafted that change
    trust.run_nights(2)
    assert trust.esr.days(person, NEW_FIRE) == [trust.ago(5)]


@row(IssueKind.ESR_WORKLIST)
def esr_rejects_a_leavers_training(case, trust):
    trust.esr.reject_leavers()
    person = pass_training(case, trust)
    trust.esr.terminate(person, trust.clock.today())
    trust.run_nights(2)
    case.expect("Give the worklist to the trust's ESR administrator.", runbook="An entry closes when ESR's feed shows")

    (entry,) = trust.run("completions worklist", "--json")
    assert (entry["action"], entry["new_date_from"]) == ("add", str(trust.ago(5)))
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
