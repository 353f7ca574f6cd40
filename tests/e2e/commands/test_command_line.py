"""The command line as users run it. Tests share the output of runs, to be quick."""

import contextlib
import fcntl
import json
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from typer.testing import Result

from esrbridge.cli import MENU
from shared.contracts.attention.issue_kinds import list_kinds
from shared.db.releases import SERVICES
from tests.e2e import story
from tests.e2e.trusts import (
    FILES_LMS,
    write_settings,
)
from tests.support.cli import run_cli, run_cli_process
from tests.support.embedded import copied_bridge, keep_database_running, reuse_database

VPD = "999"
DOCS = Path(__file__).parents[3] / "docs/reference/cli.md"
PERSONAL = (
    "Sampleton", "Fern", "Mockford", "Rowan", "Placeholder", "Zo\u00eb", "Specimen", "Orla", "QQ1234", "19900115",
    "1990-01-15", "@trust", "@mail",
)  # fmt: skip
BAD_DATE = "20260231"
"""The invalid value in the sample story's failing record."""


def _run(*arguments: str | Path, code: int = 0, reveal: bool = False) -> Result:
    """Run a command in an environment without settings; nothing personal may be printed."""
    result = run_cli(*arguments, code=code)
    if not reveal:
        assert [secret for secret in (*PERSONAL, BAD_DATE) if secret in result.stdout + result.stderr] == []
    return result


def _refused(*arguments: str | Path) -> str:
    """Run a command that must exit with 2, and return its error message."""
    result = _run(*arguments, code=2)
    assert result.stdout == ""
    return result.stderr.strip()


def _inputs(folder: Path) -> dict[str, tuple[bytes, int]]:
    return {
        str(path.relative_to(folder)): (path.read_bytes(), path.stat().st_mtime_ns)
        for part in ("from-esr", "from-lms")
        for path in sorted(folder.glob(f"*/{part}/*"))
    }


def _outputs(folder: Path) -> dict[str, bytes]:
    return {
        str(path.relative_to(folder)): path.read_bytes()
        for part in ("to-esr", "to-lms")
        for path in sorted(folder.glob(f"*/{part}/*"))
    }


@dataclass(frozen=True)
class StoryRuns:
    """A folder with the sample story and a file-based LMS, and the output of the commands run on it."""

    folder: Path
    inputs: dict[str, tuple[bytes, int]]
    outputs: dict[str, bytes]
    first: Result
    second: Result
    status: Result
    text: Result

    @property
    def trust(self) -> dict[str, Any]:
        report: dict[str, Any] = json.loads(self.first.stdout)["trusts"][VPD]
        return report


@pytest.fixture(scope="module")
def story_runs(tmp_path_factory: pytest.TempPathFactory) -> StoryRuns:
    folder = tmp_path_factory.mktemp("story")
    write_settings(folder, {VPD: FILES_LMS})
    bad_row = f"C0000000009,{VPD}-9000002,FIRE,{BAD_DATE[:4]}-02-31T10:00:00+00:00,,FIRE-EL-01,e-Learning\r\n"
    story.put(folder, VPD, story.FULL, story.sample(VPD, story.FULL))
    story.put(folder, VPD, story.FIRST_CHANGES, story.sample(VPD, story.FIRST_CHANGES))
    story.put(folder, VPD, story.COMPLETED, story.completions(VPD) + bad_row.encode())
    story.put(folder, VPD, story.LAST_CHANGES, story.last_changes(VPD))
    inputs = _inputs(folder)
    first = _run("once", folder, "--now", story.NOW, "--json")
    outputs = _outputs(folder)
    with keep_database_running(folder):
        second = _run("once", folder, "--now", story.NOW, "--json")
        status = _run("status", folder, "--now", story.NOW, "--json")
        text = _run("status", folder, "--now", story.NOW)
    return StoryRuns(folder, inputs, outputs, first, second, status, text)


def test_once_prints_one_json_object_and_nothing_else(story_runs: StoryRuns) -> None:
    report = json.loads(story_runs.first.stdout)

    assert (report["exit"], report["waiting_for"], list(report["trusts"])) == (0, "", [VPD])
    assert story_runs.first.stderr == ""


def test_once_accounts_for_every_line(story_runs: StoryRuns) -> None:
    assert [file["status"] for file in story_runs.trust["files"]] == ["complete"] * 4
    assert all(sum(file["accounted"].values()) == file["records"] > 0 for file in story_runs.trust["files"])
    assert story_runs.trust["dead_letters"] == {"R103": 1, "L103": 1}
    assert story_runs.trust["people"] == {"employee": 3, "leaver": 1}


def test_once_never_moves_or_edits_its_input_files(story_runs: StoryRuns) -> None:
    assert _inputs(story_runs.folder) == story_runs.inputs


def test_once_writes_files_for_esr_and_for_a_file_based_lms(story_runs: StoryRuns) -> None:
    sent = story_runs.outputs[f"{VPD}/to-esr/{story.SENT.format(vpd=VPD)}"].decode("iso-8859-1").splitlines()
    assert [line[:3] for line in sent] == ["HDR", "TCA", "TRL"]
    accounts = [
        row
        for name, content in story_runs.outputs.items()
        if Path(name).name.startswith("ensure_account")
        for row in content.decode().splitlines()[1:]
    ]
    assert sorted(row.split(",")[0] for row in accounts) == [
        f"{VPD}-{id_}" for id_ in ("9000001", "9000002", "9000099")
    ]
    operations = {Path(name).name.partition(f"_{VPD}_")[0] for name in story_runs.outputs if "/to-lms/" in name}
    operations.discard("update_account")  # only where an account was made before its person's changes were known
    assert operations == {"ensure_account", "record_completion", "withdraw_completion", "add_evidence"}


def test_a_second_run_changes_nothing(story_runs: StoryRuns) -> None:
    first, second = json.loads(story_runs.first.stdout), json.loads(story_runs.second.stdout)

    assert second["trusts"][VPD]["events"] == {}
    second["trusts"][VPD]["events"] = first["trusts"][VPD]["events"]
    assert second == first
    assert _outputs(story_runs.folder).items() >= story_runs.outputs.items()


def test_status_shows_the_same_as_the_last_run(story_runs: StoryRuns) -> None:
    assert json.loads(story_runs.status.stdout) == json.loads(story_runs.second.stdout)


def test_the_text_of_a_report_names_files_counts_and_dead_letters(story_runs: StoryRuns) -> None:
    assert "Every line accounted for" in story_runs.text.stdout
    assert all(file["name"] in story_runs.text.stdout for file in story_runs.trust["files"])
    assert story_runs.text.stdout.count("  failed record ") == 2
    assert "R103: date_from is not a valid date" in story_runs.text.stdout


def test_log_has_no_personal_data(story_runs: StoryRuns) -> None:
    log = (story_runs.folder / "state" / "bridge.log").read_text("utf-8")

    assert [json.loads(line)["event"] for line in log.splitlines()].count("file complete") == 4
    assert [secret for secret in (*PERSONAL, BAD_DATE) if secret in log] == []


def test_folder_locked_by_another_command_is_refused(story_runs: StoryRuns) -> None:
    with (story_runs.folder / "state" / "lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        message = _refused("status", story_runs.folder)

    assert message == f"CONFIGURATION: another command is using {story_runs.folder}. Try again when it has finished"


@dataclass(frozen=True)
class DeadLetterRuns:
    """The output of the dead letter commands, in the order they were run."""

    folder: Path
    listed: Result
    masked: Result
    revealed: Result
    ambiguous: str
    unknown: str
    discarded: Result
    discarded_twice: str
    not_column: str
    edited: Result
    replayed: Result
    once: Result

    @property
    def letter(self) -> dict[str, Any]:
        """The dead letter for the invalid record in the last changes."""
        (entry,) = [letter for letter in json.loads(self.listed.stdout) if letter["code"] == "R103"]
        assert isinstance(entry, dict)
        return entry


@pytest.fixture(scope="module")
def dead_letter_runs(story_runs: StoryRuns, tmp_path_factory: pytest.TempPathFactory) -> DeadLetterRuns:
    with copied_bridge(story_runs.folder, tmp_path_factory.mktemp("fixed")) as folder:
        return _fix_dead_letters(folder)


def _fix_dead_letters(folder: Path) -> DeadLetterRuns:
    listed = _run("dead", "list", folder, "--json")
    ids = {letter["code"]: letter["id"] for letter in json.loads(listed.stdout)}
    record, row = ids["R103"], ids["L103"]
    short = next(record[:end] for end in range(1, 33) if not row.startswith(record[:end]))
    why = ("--why", "told to")
    return DeadLetterRuns(
        folder=folder,
        listed=listed,
        masked=_run("dead", "show", folder, short),
        revealed=_run("dead", "show", folder, record, "--reveal", reveal=True),
        ambiguous=_refused("dead", "show", folder, ""),
        unknown=_refused("dead", "discard", folder, "nosuchletter", *why),
        discarded=_run("dead", "discard", folder, row, *why),
        discarded_twice=_refused("dead", "discard", folder, row, *why),
        not_column=_refused("dead", "edit", folder, record, "--set", "date_from", *why),
        edited=_run("dead", "edit", folder, record, "--set", "date_from=2026-02-28", *why),
        replayed=_run("dead", "replay", folder, record, *why, "--now", story.NOW, "--json"),
        once=_run("once", folder, "--now", story.NOW, "--json"),
    )


def test_dead_letters_survive_restarts_and_are_listed_with_details(
    dead_letter_runs: DeadLetterRuns, story_runs: StoryRuns
) -> None:
    assert json.loads(dead_letter_runs.listed.stdout) == story_runs.trust["dead_letter_list"]
    assert (dead_letter_runs.letter["file"], dead_letter_runs.letter["line"]) == (story.LAST_CHANGES.format(vpd=VPD), 5)
    assert dead_letter_runs.letter["reason"] == "date_from is not a valid date"


def test_values_of_a_dead_letter_are_masked_unless_revealed(dead_letter_runs: DeadLetterRuns) -> None:
    masked, revealed = json.loads(dead_letter_runs.masked.stdout), json.loads(dead_letter_runs.revealed.stdout)

    assert set(masked["columns"].values()) == {"***"}
    assert revealed["columns"]["date_from"] == BAD_DATE
    assert masked["columns"].keys() == revealed["columns"].keys()
    assert masked["id"] == dead_letter_runs.letter["id"]


def test_unknown_or_ambiguous_dead_letter_is_refused_with_a_message(dead_letter_runs: DeadLetterRuns) -> None:
    assert dead_letter_runs.ambiguous == "CONFIGURATION: 2 dead letter IDs start with ''. Enter more of the ID"
    assert (
        dead_letter_runs.unknown
        == "CONFIGURATION: no dead letter ID starts with 'nosuchletter'. Run 'esrbridge dead list' to see the IDs"
    )
    assert dead_letter_runs.not_column == "CONFIGURATION: --set must be in the format column=value"


def test_a_discarded_letter_is_closed_and_cannot_be_discarded_again(dead_letter_runs: DeadLetterRuns) -> None:
    assert json.loads(dead_letter_runs.discarded.stdout)["state"] == "discarded"
    assert dead_letter_runs.discarded_twice.endswith("is discarded. Only open dead letters can be discarded")


def test_a_record_that_was_edited_and_replayed_is_applied(dead_letter_runs: DeadLetterRuns) -> None:
    assert json.loads(dead_letter_runs.edited.stdout) == {"id": dead_letter_runs.letter["id"], "changed": ["date_from"]}
    (letter,) = json.loads(dead_letter_runs.replayed.stdout)
    assert (letter["id"], letter["state"], letter["edited"]) == (dead_letter_runs.letter["id"], "resolved", True)


def test_nothing_needs_attention_when_every_dead_letter_is_closed(
    dead_letter_runs: DeadLetterRuns, story_runs: StoryRuns
) -> None:
    report = json.loads(dead_letter_runs.once.stdout)
    trust = report["trusts"][VPD]

    assert (trust["needs_somebody"], trust["dead_letters"], trust["dead_letter_list"]) == ([], {}, [])
    accounted = {file["name"]: file["accounted"] for file in trust["files"]}
    assert accounted[story.LAST_CHANGES.format(vpd=VPD)]["applied"] == 5
    assert accounted[story.COMPLETED.format(vpd=VPD)]["dead_lettered"] == 1  # the line was closed, not applied
    evidence = [
        name for name in _outputs(dead_letter_runs.folder).keys() - story_runs.outputs.keys() if "add_evidence" in name
    ]
    assert len(evidence) == 1


REFUSALS: dict[str, tuple[tuple[str, ...], str]] = {
    "no bridge.yaml": (("once", "none"), "CONFIGURATION: none/bridge.yaml cannot be read: No such file or directory"),
    "bad YAML": (("once", "bad"), "CONFIGURATION: bad/bridge.yaml is not valid YAML: line 2 is indented with a tab"),
    "an unknown key": (
        ("status", "unknown"),
        'CONFIGURATION: unknown/bridge.yaml: trusts.0.vpdd: Unknown setting "vpdd"',
    ),
    "an unknown profile": (
        ("once", "profile"),
        "CONFIGURATION: trust 999: Unknown built-in profile 'esr-9'. Use one of esr-cstf",
    ),
    "a state folder that is a file": (("once", "file"), "file/state: File exists"),
    "nothing to replay": (
        ("dead", "replay", "none"),
        "CONFIGURATION: specify the dead letters to replay, or use --all",
    ),
    "an unknown state": (("dead", "list", "none", "--state", "opened"), "Invalid value for '--state'"),
    "a discard without a reason": (("dead", "discard", "none", "abc"), "Missing option '--why'"),
    "an unknown command": (("twice",), "No such command 'twice'"),
    "a moment that is none": (("once", "none", "--now", "tomorrow"), "Invalid value for '--now'"),
    "a folder without files to validate": (("files", "validate", "empty"), "CONFIGURATION: empty contains no files"),
    "a file that is not there": (("files", "validate", "nothing.DAT"), "does not exist"),
}


@pytest.fixture(scope="module")
def refusals(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """The error message of each refused command."""
    folder = tmp_path_factory.mktemp("refusals")
    contents = {
        "bad": "trusts:\n\t- vpd: 'Sampleton'\n",
        "unknown": "trusts: [{vpd: '999', vpdd: Sampleton}]\n",
        "profile": "trusts: [{vpd: '999', profile: esr-9}]\n",
        "file": "trusts: [{vpd: '999'}]\n",
    }
    for name, content in contents.items():
        (folder / name).mkdir()
        (folder / name / "bridge.yaml").write_text(content)
    (folder / "file" / "state").touch()
    (folder / "empty").mkdir()
    with contextlib.chdir(folder):
        return {case: _refused(*arguments) for case, (arguments, _) in REFUSALS.items()}


@pytest.mark.parametrize("case", REFUSALS)
def test_refused_command_exits_2_with_the_reason_on_stderr(refusals: dict[str, str], case: str) -> None:
    _, message = REFUSALS[case]

    assert message in refusals[case]
    if "Usage:" not in refusals[case]:
        assert len(refusals[case].splitlines()) == 1


def test_migrate_without_settings_names_each_that_is_missing() -> None:
    message = _refused("admin", "migrate")

    assert "ESRBRIDGE_ADMIN_DATABASE_URL" in message
    assert [name for name in SERVICES if f"ESRBRIDGE_{name.upper()}_PASSWORD" not in message] == []


def test_serve_without_settings_is_refused_with_the_name_of_each() -> None:
    result = run_cli_process("admin", "serve", "people", code=1)

    (message,) = result.stderr.strip().splitlines()
    assert message.startswith("CONFIGURATION: settings (ESRBRIDGE_*): ")
    assert [name for name in ("database_url", "broker_url", "config") if f"{name}: is missing" not in message] == []


@dataclass(frozen=True)
class ValidateRuns:
    """The output of ``validate``."""

    good: Result
    faulty: Result
    text: Result
    folder: Result
    other_trust: Result


@pytest.fixture(scope="module")
def validated(tmp_path_factory: pytest.TempPathFactory) -> ValidateRuns:
    folder = tmp_path_factory.mktemp("validate")
    good = story.put(folder, VPD, story.FULL, story.sample(VPD, story.FULL))
    faulty = story.put(folder, VPD, story.LAST_CHANGES, story.last_changes(VPD))
    stray = story.put(folder, VPD, "notes.txt", b"Fern Sampleton\n")
    result = ValidateRuns(
        _run("files", "validate", good, "--json"),
        _run("files", "validate", faulty, "--json", code=1),
        _run("files", "validate", faulty, code=1),
        _run("files", "validate", stray.parent, "--json", code=1),
        _run("files", "validate", good, "--vpd", "998", "--json", code=1),
    )
    assert sorted(path.name for path in folder.rglob("*")) == sorted(
        [VPD, "from-esr", good.name, faulty.name, stray.name]
    )
    return result


def test_validate_accepts_a_valid_file_and_counts_its_records(validated: ValidateRuns) -> None:
    result = json.loads(validated.good.stdout)

    assert (result["status"], result["faults"], result["faulty_records"]) == ("valid", [], 0)
    assert result["records"] == sum(result["records_by_type"].values()) == 19
    assert validated.good.stderr == ""


def test_validate_reports_line_column_code_text_and_advice_per_error(validated: ValidateRuns) -> None:
    result = json.loads(validated.faulty.stdout)

    assert (result["status"], result["faulty_records"], result["faults_by_code"]) == ("faults", 1, {"R103": 1})
    (error,) = result["faults"]
    assert (error["line"], error["column"], error["code"]) == (5, "date_from", "R103")
    assert (error["text"], error["warning"]) == ("date_from is not a valid date", False)
    assert error["advice"].startswith("Correct the date")
    assert "line 5, date_from: R103: date_from is not a valid date. Correct the date" in validated.text.stdout


def test_validate_of_a_folder_gives_one_result_per_file(validated: ValidateRuns) -> None:
    results = json.loads(validated.folder.stdout)

    assert [(result["file"], result["status"]) for result in results] == [
        (story.LAST_CHANGES.format(vpd=VPD), "faults"),
        (story.FULL.format(vpd=VPD), "valid"),
        ("notes.txt", "refused"),
    ]


def test_validate_for_another_trust_refuses_the_file(validated: ValidateRuns) -> None:
    result = json.loads(validated.other_trust.stdout)

    assert result["status"] == "refused"
    assert result["faults_by_code"]["F004"] >= 1


@dataclass(frozen=True)
class SimulateRuns:
    """The files of two runs with one seed and one with another, and the report of ``once`` on the first."""

    same: tuple[dict[str, bytes], dict[str, bytes]]
    other: dict[str, bytes]
    once: dict[str, Any]
    faulty: list[dict[str, Any]]


@pytest.fixture(scope="module")
def simulated(tmp_path_factory: pytest.TempPathFactory) -> SimulateRuns:
    folders = [tmp_path_factory.mktemp(name) for name in ("one", "two", "three")]
    # One run is another process, with another hash seed.
    for run, folder, seed in zip((_run, run_cli_process, _run), folders, ("5", "5", "6"), strict=True):
        run("admin", "simulate", folder, "--trusts", "2", "--people", "30", "--days", "2", "--seed", seed)
    files = [{name: content for name, (content, _) in _inputs(folder).items()} for folder in folders]
    for folder, contents in zip(folders, files, strict=True):
        contents["bridge.yaml"] = (folder / "bridge.yaml").read_bytes()
    faulty = []
    for vpd in ("901", "902"):
        faulty += json.loads(run_cli("files", "validate", folders[0] / vpd / "from-esr", "--json", code=None).stdout)
    with reuse_database(folders[0]):
        result = run_cli("once", folders[0], "--now", "2026-03-04T06:00", "--json", code=None)
    assert result.stderr == ""
    report = json.loads(result.stdout)
    assert report["exit"] == result.exit_code
    return SimulateRuns((files[0], files[1]), files[2], report, faulty)


def test_simulate_output_depends_only_on_the_seed(simulated: SimulateRuns) -> None:
    first, second = simulated.same

    assert first == second
    assert len(first) == 2 * 3 + 1
    assert simulated.other != first


def test_once_on_simulated_files_accounts_for_every_line_and_error(
    simulated: SimulateRuns,
) -> None:
    faulty = sum(result["faulty_records"] for result in simulated.faulty)
    trusts = simulated.once["trusts"].values()

    assert [file["adds_up"] for trust in trusts for file in trust["files"]] == [True] * 6
    assert sum(sum(trust["dead_letters"].values()) for trust in trusts) == faulty
    assert (simulated.once["exit"], faulty > 0) == (0, True)  # failed records are a task, and no incident


def test_help_works_as_a_process_and_lists_the_commands() -> None:
    result = run_cli_process("--help")

    assert [name for names in MENU.values() for name in names if name not in result.stdout] == []


def _keys(value: Any, *, skip: bool = False) -> set[str]:
    """Return every key of a JSON value. With ``skip``, omit its top-level keys, which are data such as VPDs."""
    if isinstance(value, list):
        return {key for child in value for key in _keys(child)}
    if not isinstance(value, dict):
        return set()
    own_keys = set() if skip else set(value)
    return own_keys | {
        key
        for name, child in value.items()
        for key in _keys(child, skip=name in DATA_KEYED_OBJECTS and isinstance(child, dict))
    }


DATA_KEYED_OBJECTS = {
    "trusts", "people", "accounts", "certifications", "evidence", "completions", "refused_by_esr", "decisions",
    "events", "dead_letters", "reasons", "columns", "records_by_type", "faults_by_code", "account_warnings",
}  # fmt: skip
"""Objects whose keys are data."""


def test_every_key_of_the_json_that_commands_print_is_in_the_documentation(
    story_runs: StoryRuns, dead_letter_runs: DeadLetterRuns, validated: ValidateRuns
) -> None:
    documented = set(re.findall(r"`([a-z0-9_]+)`", DOCS.read_text("utf-8")))
    printed = [
        story_runs.first,
        dead_letter_runs.listed,
        dead_letter_runs.masked,
        dead_letter_runs.discarded,
        dead_letter_runs.edited,
        dead_letter_runs.replayed,
        validated.faulty,
    ]

    keys = {key for result in printed for key in _keys(json.loads(result.stdout))}
    assert {"exit", "trusts", "files", "accounted", "adds_up", "parked", "waits_for", "advice", "columns"} <= keys
    assert sorted(keys - documented - set(list_kinds())) == []  # the runbook has the kinds


def test_every_state_type_and_verdict_that_is_counted_is_in_the_documentation(story_runs: StoryRuns) -> None:
    documented = set(re.findall(r"`([A-Za-z0-9_.]+)`", DOCS.read_text("utf-8")))
    documented |= {page.stem for page in (DOCS.parent / "events").iterdir()}
    groups = ("people", "accounts", "certifications", "evidence", "completions", "decisions", "events")

    assert sorted({name for group in groups for name in story_runs.trust[group]} - documented) == []
