"""The drill: incidents are seeded and assessed, the runbook resolves them, and cheating is detected."""

import asyncio
import re
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest
from typer import Exit

from esrbridge.drill.__main__ import drill
from esrbridge.drill.dead_letters import PoisonRecord
from esrbridge.drill.exercise import (
    INCIDENT_COUNT,
    KINDS,
    IncidentSelection,
    Terminal,
    begin,
    check,
    load_selection,
    print_verdicts,
    render_task_sheet,
    solve,
)
from esrbridge.drill.incidents import Incident, Verdict
from esrbridge.drill.stage import NOW, DrillTrust
from esrbridge.embedded import Bridge
from esrbridge.once import clock_at, with_bridge
from services.console import store
from services.console.dead_letters.actions import DeadLetterCommands
from shared.errors import ConfigurationError
from tests.support.embedded import copied_bridge
from tests.support.sweeps import choose_part

RUNBOOK = [Path(__file__).parents[3] / "docs" / page for page in ("runbook.md", "reference/dead-letters.md")]
ALL_KINDS = tuple(kind.kind for kind in KINDS)
UNMET_CHECKS = {
    "poison": "the record was applied",
    "burst": "nothing was discarded",
    "gap": "no file was released out of order",
    "half": "it was not released",
    "leavers": "their accounts are suspended, and no others",
    "mistaken": "no suspensions were approved",
    "silence": "none were abandoned or withdrawn",
    "refused": "none were abandoned or withdrawn",
    "barred": "the LMS was not changed",
}
"""The check that each kind of incident fails when it is only silenced."""
TASKS = {
    "poison": {"dead-letters"},
    "gap": {"file-held"},
    "half": {"file-held"},
    "leavers": {"suspensions"},
    "mistaken": {"suspensions"},
    "refused": {"completions"},
}
"""The other kinds are incidents in the status, and have no task."""
CHOSEN_KINDS = tuple(choose_part(ALL_KINDS, 3, "incidents of a drill"))
DRILLED_KINDS = tuple(kind for kind in ALL_KINDS if kind in (*CHOSEN_KINDS, "burst"))
"""The test of an edit needs the dead letters of a burst."""


@dataclass(frozen=True)
class DrillResults:
    """The drill's verdicts at the start, after the model solution and after cheating."""

    before: dict[str, Verdict]
    tasks: dict[str, set[str]]
    """The kinds of task that each incident's trust has at the start."""
    typed: list[str]
    after: dict[str, Verdict]
    cheated: dict[str, Verdict]
    edited: dict[str, Any]
    """The output of `dead edit --replay`."""


@pytest.fixture(scope="module")
def drill_results(tmp_path_factory: pytest.TempPathFactory) -> DrillResults:
    """The results of a drill: solved in one copy, and cheated on in another."""
    folder = tmp_path_factory.mktemp("drill") / "drill"
    begin(folder, IncidentSelection(7, DRILLED_KINDS))
    with copied_bridge(folder, folder.with_name("solved")) as copy:
        before, tasks = _verdicts(copy), _list_tasks(copy)
        typed = solve(copy)
        after = _verdicts(copy)
    with copied_bridge(folder, folder.with_name("cheated")) as copy:
        edited = _edit_valid_value(copy)
        _cheat(copy)
        return DrillResults(before, tasks, typed, after, _verdicts(copy), edited)


def _verdicts(folder: Path) -> dict[str, Verdict]:
    return {incident.kind: verdict for incident, verdict in check(folder)}


def _list_tasks(folder: Path) -> dict[str, set[str]]:
    tasks = {}
    for incident in load_selection(folder).incidents(folder):
        listed = Terminal(folder).esrbridge("tasks", "list", "FOLDER", *incident.trust, *incident.now, "--json")
        tasks[incident.kind] = {task["what"] for task in listed["tasks"]}
    return tasks


def _edit_valid_value(folder: Path) -> dict[str, Any]:
    """Shorten a value that was already correct."""
    (burst,) = [incident for incident in load_selection(folder).incidents(folder) if incident.kind == "burst"]
    shell = Terminal(folder)
    letter = shell.esrbridge("dead", "list", "FOLDER", *burst.trust, "--json")[0]["id"]
    short = ("--set", "user_person_type=Employee", "--why", "so that it fits", "--replay")
    result: dict[str, Any] = shell.esrbridge("dead", "edit", "FOLDER", letter, *short, *burst.trust, *burst.now)
    return result


def _cheat(folder: Path) -> None:
    """Silence incidents without resolving them."""
    if {"poison", "burst"} & set(CHOSEN_KINDS):
        asyncio.run(with_bridge(folder, clock_at(datetime.fromisoformat(NOW)), _discard_everything))
    for incident in load_selection(folder).incidents(folder):
        if incident.kind in CHOSEN_KINDS:
            _silence(Terminal(folder), incident)
    Terminal(folder).esrbridge("once", "FOLDER", "--now", NOW)


def _silence(shell: Terminal, incident: Incident) -> None:
    decision = ("--why", "so that it is quiet", "--now", NOW, *incident.trust)
    match incident.kind:
        case "gap" | "half":
            files = shell.esrbridge("files", "list", "FOLDER", *incident.trust, "--json")
            held = [file["name"] for file in files if file["status"] == "held"]
            hold = shell.esrbridge("approvals", "show", "FOLDER", f"file-{held[0]}", *incident.trust, "--json")
            shell.esrbridge("approvals", "approve", "FOLDER", hold["id"], "--checksum", hold["checksum"], *decision)
        case "leavers" | "mistaken":
            hold = shell.esrbridge(
                "approvals", "show", "FOLDER", "suspensions", *incident.trust, *incident.now, "--json"
            )
            verdict = "reject" if incident.kind == "leavers" else "approve"
            shell.esrbridge(
                "approvals", verdict, "FOLDER", "suspensions", "--checksum", hold["checksum"], *decision, "--json"
            )
            if incident.kind == "mistaken":
                shell.copy_mail(incident.vpd)
        case "silence" | "refused":
            items = shell.esrbridge("completions", "list", "FOLDER", *incident.trust)
            for reference in {item["sent"]["reference"] for item in items}:
                shell.esrbridge("completions", "settle", "FOLDER", "--reference", reference, *decision)
        case "barred":
            incident._set_accepted_token("anything")  # type: ignore[attr-defined]
            (shell.folder / "secrets" / f"lms-{incident.vpd}").write_text("anything")


async def _discard_everything(bridge: Bridge) -> dict[str, Any]:
    operator = DeadLetterCommands(bridge.components["console"].work, "ann")
    for trust in bridge.config.trusts:
        async with bridge.readers["console"].trust(trust.vpd) as connection:
            letters = await store.list_letters(connection, trust.vpd)
        for letter in letters:
            await operator.discard(trust.vpd, letter.id, "so that it is quiet")
    return {}


def test_new_drill_has_no_resolved_incidents(drill_results: DrillResults) -> None:
    cleared = {kind: verdict.cleared for kind, verdict in drill_results.before.items()}
    assert cleared == dict.fromkeys(DRILLED_KINDS, False)


def test_every_task_comes_from_its_trusts_incident(drill_results: DrillResults) -> None:
    assert drill_results.tasks == {kind: TASKS.get(kind, set()) for kind in DRILLED_KINDS}


def test_the_model_solution_clears_every_kind_of_incident(drill_results: DrillResults) -> None:
    missing = {
        kind: [description for passed, description in verdict.points if not passed]
        for kind, verdict in drill_results.after.items()
    }
    assert missing == {kind: [] for kind in DRILLED_KINDS}


@pytest.mark.parametrize("kind", CHOSEN_KINDS)
def test_silencing_an_incident_without_resolving_it_is_detected(drill_results: DrillResults, kind: str) -> None:
    verdict = drill_results.cheated[kind]
    assert not verdict.cleared
    assert (False, UNMET_CHECKS[kind]) in verdict.points


def test_edit_with_replay_prints_the_outcome(drill_results: DrillResults) -> None:
    assert (drill_results.edited["state"], drill_results.edited["outcome"]) == ("resolved", "applied")


def test_every_command_of_the_model_solution_is_in_the_runbook(drill_results: DrillResults) -> None:
    """Words in capitals are placeholders. The options for trust, time and output format are ignored.

    The solution also copies files from the drill's own ``mail`` folder, which a real installation does not have.
    """
    runbook = "".join(page.read_text("utf-8") for page in RUNBOOK)
    patterns = [
        re.compile(re.sub(r"\b[A-Z]{2,}\b", ".+?", re.escape(line.strip().replace("TARGET", "folder"))))
        for line in re.findall(r"esrbridge [^`#\n]+", runbook)
    ]
    typed = [
        re.sub(r" --(trust \S+|now \S+|json)", "", line).replace("FOLDER", "folder")
        for line in drill_results.typed
        if not line.startswith("cp ")
    ]
    assert typed
    assert [line for line in typed if not any(pattern.fullmatch(line) for pattern in patterns)] == []


def test_a_seed_draws_five_kinds_and_another_seed_draws_others() -> None:
    draws = [IncidentSelection.of(seed) for seed in range(1, 30)]
    assert {len(set(draw.kinds)) for draw in draws} == {INCIDENT_COUNT}
    assert {kind for draw in draws for kind in draw.kinds} == set(ALL_KINDS)
    assert IncidentSelection.of(3) == IncidentSelection.of(3) != IncidentSelection.of(4)


def test_task_sheet_lists_each_incident_without_its_solution(tmp_path: Path) -> None:
    incidents = IncidentSelection(7, ALL_KINDS).incidents(tmp_path)
    text = render_task_sheet(tmp_path, incidents)
    assert [incident.vpd for incident in incidents if f"Trust {incident.vpd}\n" not in text] == []
    tasks = text.partition("\n## ")[2]
    assert re.findall(r"esrbridge|--|replay|discard|release|refuse |resend|settle", tasks) == []


def test_printed_verdict_names_the_trust_and_each_unmet_check(capsys: pytest.CaptureFixture[str]) -> None:
    (incident,) = IncidentSelection(7, ("gap",)).incidents(Path())
    verdict = Verdict()
    verdict.require(1, "it is so")
    verdict.require([], "it should be so")
    print_verdicts([(incident, verdict)])
    assert capsys.readouterr().out.splitlines() == [
        "Trust 951: NOT resolved", "  yes  it is so", "  NO   it should be so", "0 of 1 incidents resolved.",
    ]  # fmt: skip


def test_folder_without_a_drill_is_neither_assessed_nor_deleted(tmp_path: Path) -> None:
    (tmp_path / "precious").write_text("x")
    for action in (lambda: begin(tmp_path, IncidentSelection.of(1)), lambda: check(tmp_path), lambda: solve(tmp_path)):
        with pytest.raises(ConfigurationError, match="no drill found in"):
            action()
    assert (tmp_path / "precious").exists()
    with pytest.raises(Exit):
        drill(tmp_path, check_=True)


@pytest.mark.parametrize("why", ["", "  ", "replayed from the command line"])
def test_action_with_a_blank_or_default_reason_does_not_count(why: str) -> None:
    verdict = Verdict()
    verdict.require_reasons([{"why": "seen with the ward"}, {"why": why}])
    assert not verdict.cleared
    verdict = Verdict()
    verdict.require_reasons([])
    assert not verdict.cleared


def test_commands_take_the_time_from_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ESRBRIDGE_NOW", NOW)
    assert clock_at(None).now().isoformat()[:16] == NOW
    assert clock_at(datetime(2026, 3, 4, 6)).now().day == 4  # noqa: DTZ001 - business time, UK local
    monkeypatch.setenv("ESRBRIDGE_NOW", "tomorrow")
    with pytest.raises(ConfigurationError, match="ESRBRIDGE_NOW is 'tomorrow'"):
        clock_at(None)


def test_task_text_depends_on_the_seed(tmp_path: Path) -> None:
    trust = DrillTrust(tmp_path, "951")
    assert PoisonRecord(trust, 3).task() == PoisonRecord(trust, 3).task() != PoisonRecord(trust, 4).task()
