"""A folder that a release left behind reads as it did, and its next night does what its plan shows."""

import json
import re
from collections import Counter
from types import SimpleNamespace

import pytest

from tests.released.folder import open_released_folder
from tests.released.recordings import list_releases, read_recording
from tests.support.sweeps import choose_part

HELD = {
    "dead-letters", "differences", "duplicates", "esr-withdrawals", "file-held", "lms-withdrawals", "matches",
    "repairs", "restriction", "suspensions",
}  # fmt: skip
"""The kinds of issue that every recorded folder has waiting for a decision."""

REJECTED = {release: {"repairs"} for release in ("0.3.0", "0.4.0", "0.5.0", "0.6.0")}
"""By release, the holds whose rejection it recorded. They need no more attention."""

GROUPS = {"audit": "reports", "compliance": "reports", "starters": "reports", "nights": "admin", "merger": "accounts"}
"""The recordings call these commands without their groups."""
REMOVED_COMMANDS = ("withdrawals held", "accounts held", "accounts guards", "completions cases")
REMOVED_KEYS = re.compile(r"incidents_only|^\.defaults|\.on_removal|901\.accounts\.none")
"""The changelog has the first two. Mappings leave out a default, and the one person without an account is undecided."""

WRITES = {"new-account", "value", "suspension", "job", "certification", "evidence", "withdrawal", "esr-row"}
BOOKKEEPING = {"plugin_link", "plugin_mappings", "sqlite_sequence"}
"""The plugin's own tables, which change nothing for a learner."""

OLDEST, *BETWEEN, LATEST = list_releases("folder.json")


@pytest.fixture(scope="module", params=[OLDEST, *choose_part(BETWEEN, 2, "released folders"), LATEST])
def upgrade(request, tmp_path_factory):
    """Open the folder once and run its next night. ``recorded`` is what the release itself printed."""
    recorded = json.loads(read_recording(request.param, "outputs.json"))
    with open_released_folder(request.param, tmp_path_factory.mktemp("released")) as folder:
        before = SimpleNamespace(lms=folder.read_lms(), files=folder.read_files_for_esr())
        check = folder.run("check FOLDER --upgrade --json")
        checked = folder.read_lms()
        status, night = folder.read_status(), folder.run_night()
        after = SimpleNamespace(lms=folder.read_lms(), files=folder.read_files_for_esr())
        outputs = {"recorded": recorded, "check": check, "checked": checked, "status": status, "night": night}
        yield SimpleNamespace(release=request.param, folder=folder, before=before, after=after, **outputs)


def list_keys(value, path=""):
    """Return the path and type of every value. Nulls have no type, and a list's items share one path."""
    kind = "number" if type(value) in (int, float) else type(value).__name__
    keys = {path} | (set() if value is None else {f"{path}: {kind}"})
    if isinstance(value, dict):
        return keys.union(*(list_keys(item, f"{path}.{key}") for key, item in value.items()))
    if isinstance(value, list):
        return keys.union(*(list_keys(item, f"{path}[]") for item in value))
    return keys


def find_lost_keys(recorded, current):
    return sorted(
        key for key in list_keys(recorded["json"]) - list_keys(current["json"]) if not REMOVED_KEYS.search(key)
    )


def run_recorded(folder, command):
    return folder.run(f"{GROUPS.get(command.split()[0], '')} {command}")


def count_issues(output):
    return {
        (vpd, state, issue["what"], issue["code"]): issue["number"]
        for vpd, trust in output["json"]["trusts"].items()
        for state in ("needs_somebody", "acknowledged")
        for issue in trust[state]
    }


def test_reports_have_the_recorded_keys(upgrade):
    assert find_lost_keys(upgrade.recorded["status"], upgrade.status) == []
    assert find_lost_keys(upgrade.recorded["night"], upgrade.night) == []


def test_read_commands_print_the_recorded_keys(upgrade):
    # The recorded draft changes nothing in the LMS, although its release's preview listed a change.
    for edit in ("remove FOLDER 4", "add FOLDER --competence-id 3190001 --certification FIRE"):
        upgrade.folder.run(f"mappings {edit} --trust 901 --why test")
    reads = {
        command: output
        for command, output in upgrade.recorded["reads"].items()
        if not command.startswith(REMOVED_COMMANDS)
    }
    lost = {command: find_lost_keys(output, run_recorded(upgrade.folder, command)) for command, output in reads.items()}
    assert {command: keys for command, keys in lost.items() if keys} == {}


def test_closed_months_keep_their_figures(upgrade):
    reads = upgrade.recorded["reads"]
    packs = [command for command in reads if "--pack" in command or "months list" in command]
    assert bool(packs) == (upgrade.release != OLDEST)
    for command in packs:
        assert list_values(reads[command]["json"]) - list_values(run_recorded(upgrade.folder, command)["json"]) == set()


def list_values(value, path=""):
    """Return every number and date with its path."""
    if isinstance(value, dict | list):
        items = value.items() if isinstance(value, dict) else enumerate(value)
        return set().union(*(list_values(item, f"{path}.{key}") for key, item in items))
    return {(path, value)} if type(value) in (int, float) or re.match(r"\d{4}-", str(value)) else set()


def test_plan_shows_what_is_held_and_writes_nothing(upgrade):
    assert (upgrade.check["exit"], upgrade.checked) == (0, upgrade.before.lms)
    items = [item for change in upgrade.check["json"]["upgrade"] if change["vpd"] == "901" for item in change["items"]]
    writes = {item["kind"]: item["after"] for item in items if item["kind"] in WRITES}
    assert writes == dict.fromkeys(("suspension", "withdrawal"), "waits for approval")
    holds = {change["text"] for change in upgrade.check["json"]["upgrade"] if change["code"] == "on-hold"}
    assert holds >= {"suspensions", "esr-withdrawals", "lms-withdrawals"}


def test_next_night_changes_nothing_in_the_lms(upgrade):
    assert upgrade.night["json"]["waiting_for"] == ""
    assert {table for table, rows in upgrade.after.lms.items() if rows != upgrade.before.lms[table]} <= BOOKKEEPING


def test_next_night_sends_esr_only_the_confirmations_of_its_files(upgrade):
    new_files = dict(upgrade.after.files.items() - upgrade.before.files.items())
    assert [name for name in new_files if "_CTC_" not in name] == []


def test_what_was_held_stays_held(upgrade):
    settled = REJECTED.get(upgrade.release, set())
    for name in ("status", "night"):
        recorded, current = count_issues(upgrade.recorded[name]), count_issues(getattr(upgrade, name))
        reported = {what for _, _, what, _ in recorded}
        assert reported | settled >= HELD
        ended = {what for (_, _, what, _), _ in recorded.items() - current.items()}
        assert ended & HELD == settled & reported


def test_decisions_on_holds_are_kept(upgrade):
    holds = upgrade.folder.run("approvals list FOLDER --trust 901 --json")["json"]["holds"]
    rejected = {hold["id"] for hold in holds if hold["rejected"] == hold["count"]}
    assert rejected == REJECTED.get(upgrade.release, set())
    (day,) = upgrade.folder.run("accounts upcoming FOLDER --trust 901 --json")["json"]
    assert (day["approved"], day["held"]) == (1, False)


def test_next_night_continues_the_files_and_completions(upgrade):
    def count_completions(trust):
        """Earlier releases counted held completions as waiting."""
        counts = Counter(trust["completions"])
        held = counts.pop("unapproved", 0)
        return counts + Counter(waiting=held)

    def summarise(output):
        """An early plugin's cursor restarts, so the LMS may be listed once more."""
        return {
            vpd: (
                {file["name"]: file["status"] for file in trust["files"] if not file["name"].startswith("api-")},
                count_completions(trust),
            )
            for vpd, trust in output["json"]["trusts"].items()
        }

    assert summarise(upgrade.night) == summarise(upgrade.recorded["night"])
    assert summarise(upgrade.night) != summarise(upgrade.status)


def test_removing_the_bridges_earlier_assignments_loses_no_completion(tmp_path):
    with open_released_folder("0.3.0", tmp_path) as folder:
        assert "assignment-removals" in {what for vpd, _, what, _ in count_issues(folder.run_night()) if vpd == "901"}
        show = "approvals show FOLDER assignment-removals --trust 901 --json"
        hold = folder.run(show)["json"]

        before, files = folder.read_lms(), folder.read_files_for_esr()
        folder.run(f"{show.replace('show', 'approve')} --checksum {hold['checksum']} --why agreed")
        folder.run_night()
        after = folder.read_lms()
        assert len(before["certif_assignment"]) - len(after["certif_assignment"]) == hold["count"]
        assert list_completions(after) == list_completions(before)
        assert [name for name in folder.read_files_for_esr().keys() - files.keys() if "_CTC_" not in name] == []


def list_completions(lms):
    rows = lms["certif_completion"] + lms["certif_history"]
    return {(row["userid"], row["certifid"], row["completed"], row["expires"]) for row in rows if row["completed"]}
