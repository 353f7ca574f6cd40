"""The drill: incidents are seeded and assessed, the runbook resolves them, and cheating is detected."""

import asyncio
import re
import subprocess
from collections.abc import Iterator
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
from esrbridge.drill.incidents import Verdict
from esrbridge.drill.stage import NOW, DrillTrust
from esrbridge.embedded import Bridge
from esrbridge.once import clock_at, with_bridge
from services.console import store
from services.console.dead_letters.actions import DeadLetterCommands
from shared.errors import ConfigurationError
from tests.support.embedded import keep_database_running

RUNBOOK = Path(__file__).parents[3] / "docs" / "operating.md"
EVERY = tuple(kind.kind for kind in KINDS)


@dataclass(frozen=True)
class Told:
    """The drill's verdicts at the start, after the model solution and after cheating."""

    before: dict[str, Verdict]
    typed: list[str]
    after: dict[str, Verdict]
    cheated: dict[str, Verdict]
    edited: dict[str, Any]
    """The output of `dead edit --replay`."""


@pytest.fixture(scope="module")
def told(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Told]:
    """The results of a drill with every kind of incident: solved in one folder, and cheated on in a copy."""
    folder = tmp_path_factory.mktemp("drill") / "drill"
    begin(folder, IncidentSelection(7, EVERY))
    copy = folder.with_name("copy")
    subprocess.run(["cp", "-a", folder, copy], check=True)  # preserves the owner of PostgreSQL's files
    with keep_database_running(folder):
        before = _verdicts(folder)
        typed = solve(folder)
        after = _verdicts(folder)
    with keep_database_running(copy):
        edited = _edit_away(copy)
        _cheat(copy)
        yield Told(before, typed, after, _verdicts(copy), edited)


def _verdicts(folder: Path) -> dict[str, Verdict]:
    return {one.kind: verdict for one, verdict in check(folder)}


def _edit_away(folder: Path) -> dict[str, Any]:
    """Shorten a value that was already correct."""
    (burst,) = [one for one in load_selection(folder).incidents(folder) if one.kind == "burst"]
    shell = Terminal(folder)
    letter = shell.esrbridge("dead", "list", "FOLDER", *burst.trust, "--json")[0]["id"]
    short = ("--set", "user_person_type=Employee", "--why", "so that it fits", "--replay")
    done: dict[str, Any] = shell.esrbridge("dead", "edit", "FOLDER", letter, *short, *burst.trust, *burst.now)
    return done


def _cheat(folder: Path) -> None:
    """Silence every incident without resolving it."""
    shell = Terminal(folder)
    of = {one.kind: one for one in load_selection(folder).incidents(folder)}
    why = ("--why", "so that it is quiet", "--now", NOW)
    asyncio.run(with_bridge(folder, clock_at(datetime.fromisoformat(NOW)), _discard_everything))
    for kind in ("gap", "half"):
        held = [one for one in shell.esrbridge("files", "list", "FOLDER", *of[kind].trust, "--json")
                if one["status"] == "held"]  # fmt: skip
        shell.esrbridge("files", "release", "FOLDER", held[0]["name"], *why, *of[kind].trust)
    number = shell.esrbridge("accounts", "held", "FOLDER", *of["leavers"].trust, *of["leavers"].now)["suspensions"]
    shell.esrbridge("accounts", "refuse", "FOLDER", "--expected", str(number), *why, *of["leavers"].trust)
    number = shell.esrbridge("accounts", "held", "FOLDER", *of["mistaken"].trust, *of["mistaken"].now)["suspensions"]
    shell.esrbridge("accounts", "release", "FOLDER", "--expected", str(number), *why, *of["mistaken"].trust)
    shell.copy_mail(of["mistaken"].vpd)
    for kind in ("silence", "refused"):
        for case in shell.esrbridge("completions", "cases", "FOLDER", *of[kind].trust):
            which = ("--reference", case["reference"])
            shell.esrbridge("completions", "settle", "FOLDER", *which, *why, *of[kind].trust)

    of["barred"]._set_accepted_token("anything")  # type: ignore[attr-defined]
    (folder / "secrets" / f"lms-{of['barred'].vpd}").write_text("anything")
    shell.esrbridge("once", "FOLDER", *of["barred"].now)


async def _discard_everything(bridge: Bridge) -> dict[str, Any]:
    operator = DeadLetterCommands(bridge.components["console"].work, "ann")
    for trust in bridge.config.trusts:
        async with bridge.readers["console"].trust(trust.vpd) as connection:
            letters = await store.list_letters(connection, trust.vpd)
        for letter in letters:
            await operator.discard(trust.vpd, letter.id, "so that it is quiet")
    return {}


def test_a_fresh_drill_says_that_nothing_is_cleared(told: Told) -> None:
    assert {kind: verdict.cleared for kind, verdict in told.before.items()} == dict.fromkeys(EVERY, False)


def test_the_model_solution_clears_every_kind_of_incident(told: Told) -> None:
    missing = {kind: [what for holds, what in verdict.points if not holds] for kind, verdict in told.after.items()}
    assert missing == {kind: [] for kind in EVERY}


@pytest.mark.parametrize(
    ("kind", "sentence"),
    [
        ("poison", "the record was applied"),
        ("burst", "nothing was discarded"),
        ("gap", "no file was released out of order"),
        ("half", "it was not released"),
        ("leavers", "their accounts are suspended, and no others"),
        ("mistaken", "no suspensions were approved"),
        ("silence", "none were abandoned or withdrawn"),
        ("refused", "none were abandoned or withdrawn"),
        ("barred", "the LMS was not changed"),
    ],
)
def test_making_an_incident_go_away_without_clearing_it_is_told(told: Told, kind: str, sentence: str) -> None:
    verdict = told.cheated[kind]
    assert not verdict.cleared
    assert (False, sentence) in verdict.points


def test_a_record_that_is_edited_and_replayed_is_told_with_its_outcome(told: Told) -> None:
    assert (told.edited["state"], told.edited["outcome"]) == ("resolved", "applied")


def test_every_command_of_the_model_solution_is_in_the_runbook(told: Told) -> None:
    """Words in capitals are placeholders. The options for trust, time and output format are ignored."""
    (runbook,) = re.findall(r"^## Runbook$.*?(?=^## )", RUNBOOK.read_text("utf-8"), re.DOTALL | re.MULTILINE)
    given = [
        re.compile(re.sub(r"\b(?!FOLDER\b)[A-Z]{2,}\b", ".+?", re.escape(line.partition("  #")[0].strip())))
        for line in re.findall(r"^ {4,6}((?:esrbridge|cp) .*)$", runbook, re.MULTILINE)
    ]
    typed = [re.sub(r" --(trust \S+|now \S+|json)", "", line) for line in told.typed]
    assert [line for line in typed if not any(one.fullmatch(line) for one in given)] == []


def test_a_seed_draws_five_kinds_and_another_seed_draws_others() -> None:
    draws = [IncidentSelection.of(seed) for seed in range(1, 30)]
    assert {len(set(draw.kinds)) for draw in draws} == {INCIDENT_COUNT}
    assert {kind for draw in draws for kind in draw.kinds} == set(EVERY)
    assert IncidentSelection.of(3) == IncidentSelection.of(3) != IncidentSelection.of(4)


def test_the_task_sheet_says_what_was_heard_and_no_command_that_clears_it(tmp_path: Path) -> None:
    incidents = IncidentSelection(7, EVERY).incidents(tmp_path)
    text = render_task_sheet(tmp_path, incidents)
    assert [one.vpd for one in incidents if f"Trust {one.vpd}\n" not in text] == []
    tasks = text.partition("\n## ")[2]
    assert re.findall(r"esrbridge|--|replay|discard|release|refuse |resend|settle", tasks) == []


def test_what_is_printed_names_each_trust_and_every_thing_that_is_missing(capsys: pytest.CaptureFixture[str]) -> None:
    (incident,) = IncidentSelection(7, ("gap",)).incidents(Path())
    verdict = Verdict()
    verdict.require(1, "it is so")
    verdict.require([], "it should be so")
    print_verdicts([(incident, verdict)])
    assert capsys.readouterr().out.splitlines() == [
        "Trust 951: NOT resolved", "  yes  it is so", "  NO   it should be so", "0 of 1 incidents resolved.",
    ]  # fmt: skip


def test_a_folder_that_is_no_drill_is_neither_judged_nor_deleted(tmp_path: Path) -> None:
    (tmp_path / "precious").write_text("x")
    for deed in (lambda: begin(tmp_path, IncidentSelection.of(1)), lambda: check(tmp_path), lambda: solve(tmp_path)):
        with pytest.raises(ConfigurationError, match="no drill found in"):
            deed()
    assert (tmp_path / "precious").exists()
    with pytest.raises(Exit):
        drill(tmp_path, check_=True)


@pytest.mark.parametrize("why", ["", "  ", "replayed from the command line"])
def test_a_deed_without_a_reason_of_ones_own_does_not_count(why: str) -> None:
    verdict = Verdict()
    verdict.require_reasons([{"why": "seen with the ward"}, {"why": why}])
    assert not verdict.cleared
    verdict = Verdict()
    verdict.require_reasons([])
    assert not verdict.cleared


def test_commands_work_at_the_moment_that_the_environment_names(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ESRBRIDGE_NOW", NOW)
    assert clock_at(None).now().isoformat()[:16] == NOW
    assert clock_at(datetime(2026, 3, 4, 6)).now().day == 4  # noqa: DTZ001 - business time, UK local
    monkeypatch.setenv("ESRBRIDGE_NOW", "tomorrow")
    with pytest.raises(ConfigurationError, match="ESRBRIDGE_NOW is 'tomorrow'"):
        clock_at(None)


def test_the_same_seed_tells_the_same_and_another_seed_something_else(tmp_path: Path) -> None:
    place = DrillTrust(tmp_path, "951")
    assert PoisonRecord(place, 3).task() == PoisonRecord(place, 3).task() != PoisonRecord(place, 4).task()
