"""Files, drafts, restrictions and plans are approvals too: each answer, given from the task, ends that task."""

from unittest.mock import patch

import pytest

from tests.acceptance.trust import FIRE, account
from tests.advice.steps import get_number, put_export, write_tomorrows_file
from tests.support.acceptance.holds import WHY, answer, decide, list_holds, show

EXCLUDE_AGENCY = {"exclude": {"payrolls": ["Agency Weekly"]}}

both_answers = pytest.mark.parametrize("verdict", ["approve", "reject"])


def list_task_holds(trust):
    return [task["hold"] for task in trust.run("tasks list", "--json", code=None)["tasks"] if task.get("hold")]


def read_refusal(trust, verdict, hold_id):
    checksum = show(trust, hold_id)["checksum"]
    return trust.run_for_text(f"approvals {verdict}", hold_id, "--checksum", checksum, *WHY, code=2)


def answer_the_task(trust, verdict):
    """Answer the only task that has a hold, and return the hold as it was shown."""
    (hold_id,) = list_task_holds(trust)
    hold = show(trust, hold_id)
    assert list_holds(trust)[hold_id]["checksum"] == hold["checksum"]
    assert f"approvals {verdict}" in trust.run_for_text("approvals show", hold_id)
    for wrong in (("--checksum", "0" * 16), ("--checksum", hold["checksum"], "--only", "1")):
        trust.run_for_text(f"approvals {verdict}", hold_id, *wrong, *WHY, code=2)
    assert list_task_holds(trust) == [hold_id]

    assert decide(trust, verdict, hold)["decided"] == hold["count"]
    assert list_task_holds(trust) == []
    return hold


@both_answers
def test_a_held_file(trust, verdict):
    trust.run_nights()
    write_tomorrows_file(trust).unlink()
    trust.run_nights(esr_runs=False)
    person = trust.employ()
    trust.run_nights()

    hold = answer_the_task(trust, verdict)
    assert "data in the missing file will be lost" in hold["on_approval"]
    assert (trust.lms.account(account(person)) is not None) == (verdict == "approve")


@both_answers
@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("mappings", f"mappings: [{{competence_id: '{FIRE}', certification: FIRE}}]"),
        ("requirements", "rules: []"),
    ],
    ids=["mappings", "requirements"],
)
def test_a_draft(trust, tmp_path, verdict, name, content):
    trust.employ()
    trust.run_nights()
    path = tmp_path / "draft.yaml"
    path.write_text(content, encoding="utf-8")
    trust.run(f"{name} import", path, *WHY, "--json")

    assert len(answer_the_task(trust, verdict)["notes"]) > 1
    actions = [entry["action"] for entry in trust.run(f"{name} history", "--json")]
    assert ("apply" in actions, "discard" in actions) == (verdict == "approve", verdict == "reject")


@both_answers
def test_a_restriction(trust, verdict):
    person = trust.employ()
    trust.esr.edit_assignment(person, payroll_name="Agency Weekly")
    trust.run_nights()
    trust.settings["people"] = EXCLUDE_AGENCY
    trust.run_nights()

    assert "From employee to out of scope: 1 person." in answer_the_task(trust, verdict)["notes"]
    trust.run_nights()
    assert (trust.lms.account(account(person)).suspended, list_task_holds(trust)) == (verdict == "approve", [])
    if verdict == "reject":
        assert list_holds(trust)["restriction"]["rejected"] == 1
        answer(trust, "approve", "restriction")
        assert (trust.lms.account(account(person)).suspended, list_holds(trust)) == (True, {})


def test_a_value_that_matches_nobody_can_only_be_approved(trust):
    person = trust.employ()
    trust.esr.edit_assignment(person, payroll_name="Agency Weekly")
    trust.settings["people"] = EXCLUDE_AGENCY
    trust.run_nights()
    trust.esr.edit_assignment(person, payroll_name="Flexible Workers")
    trust.run_nights()
    assert "approvals reject" not in trust.run_for_text("approvals show", "restriction")
    assert "cannot be rejected" in read_refusal(trust, "reject", "restriction")

    assert "Matches nobody: exclude payrolls Agency Weekly." in answer_the_task(trust, "approve")["notes"]


@both_answers
def test_a_plan_for_failed_records(trust, verdict):
    person = trust.employ()
    trust.run_nights()
    rows = [f"S{day},,FIRE,{trust.ago(day)}" for day in range(11)]
    put_export(trust, [*rows, f"C1,{get_number(trust, person)},FIRE,{trust.ago(5)}"])
    trust.run_nights()
    number = trust.run("dead plan", "--all", "--discard", *WHY, "--json")["operation"]
    assert "Someone else must approve it" in read_refusal(trust, "approve", f"plan-{number}")

    with patch("getpass.getuser", return_value="a.colleague"):
        assert answer_the_task(trust, verdict)["title"] == f"Plan {number}: discard 11 failed records"
    assert trust.run("dead runs", number, "--json")["state"] == ("planned" if verdict == "approve" else "stopped")
