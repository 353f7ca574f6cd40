"""A folder that a release left behind reads as it did, and its next night does nothing that nobody asked for."""

import json
from types import SimpleNamespace

import pytest
import yaml

from esrbridge.folder import CONFIG
from tests.acceptance.trust import FIRE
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
STILL_ASSIGNING = {(vpd, "training-assigns"): None for vpd in ("901", "903")}
"""902 has recorded no training."""
PRIOR_LEARNING = {(vpd, "prior-learning"): None for vpd in ("901", "902", "903")}
AFTER_0_5 = ("version-periods", "new-plugins")
NEW_CHECKS = {
    **{(vpd, code): None for vpd in ("901", "902", "903") for code in AFTER_0_5},
    **{(vpd, "outcomes"): None for vpd in ("901", "902")},
    **{(vpd, "framework-names"): None for vpd in ("901", "902", "903")},
}
EXPECTED_CHANGES = {
    "0.2.0": {
        **{(vpd, "totara-plugin"): None for vpd in ("901", "902", "903")},
        **{(vpd, code): None for vpd in ("901", "902") for code in ("changes-overdue", "new-comparisons", "surges")},
        ("901", "holds"): 4,
        ("901", "emptied-jobs"): 1,
        ("901", "link-review"): 1,
        ("901", "cannot-sign-in"): 1,
        ("901", "ended-competence"): 1,
        ("901", "stricter-files"): None,
        ("901", "retention"): None,
        **STILL_ASSIGNING,
        **PRIOR_LEARNING,
        **NEW_CHECKS,
    },
    "0.3.0": {
        ("901", "emptied-jobs"): 1,
        ("901", "surges"): None,
        ("902", "surges"): None,
        **STILL_ASSIGNING,
        **PRIOR_LEARNING,
        **NEW_CHECKS,
    },
    "0.4.0": NEW_CHECKS,
    "0.5.0": {(vpd, code): None for vpd in ("901", "902", "903", "904") for code in AFTER_0_5},
}
"""By release, what ``check`` lists for each trust, with its count."""


OLDEST, *BETWEEN, LATEST = list_releases("folder.json")


@pytest.fixture(scope="module", params=[OLDEST, *choose_part(BETWEEN, 2, "released folders"), LATEST])
def upgrade(request, tmp_path_factory):
    """Open the folder once and run its next night. ``recorded`` is what the release itself printed."""
    recorded = json.loads(read_recording(request.param, "outputs.json"))
    with open_released_folder(request.param, tmp_path_factory.mktemp("released")) as folder:
        before = SimpleNamespace(lms=folder.read_lms(), files=folder.read_files_for_esr())
        checks = [folder.run("check FOLDER --json") for _ in range(2)]
        status, night = folder.read_status(), folder.run_night()
        after = SimpleNamespace(lms=folder.read_lms(), files=folder.read_files_for_esr())
        outputs = {"recorded": recorded, "checks": checks, "status": status, "night": night}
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


def find_differences(recorded, current):
    changed_exit = [f"exit code {current['exit']}"] if current["exit"] != recorded["exit"] else []
    return changed_exit + sorted(list_keys(recorded["json"]) - list_keys(current["json"]))


def count_issues(output):
    return {
        (vpd, state, issue["what"], issue["code"]): issue["number"]
        for vpd, trust in output["json"]["trusts"].items()
        for state in ("needs_somebody", "acknowledged")
        for issue in trust[state]
    }


def test_reports_have_the_recorded_keys_and_exit_codes(upgrade):
    assert find_differences(upgrade.recorded["status"], upgrade.status) == []
    assert find_differences(upgrade.recorded["night"], upgrade.night) == []


def test_read_commands_print_the_recorded_keys_and_exit_codes(upgrade):
    reads = upgrade.recorded["reads"]
    differences = {command: find_differences(output, upgrade.folder.run(command)) for command, output in reads.items()}
    assert {command: lost for command, lost in differences.items() if lost} == {}


def test_check_says_what_will_change_until_the_folder_is_migrated(upgrade):
    first, second = upgrade.checks
    assert first == second
    assert first["exit"] == 0
    changes = {(change["vpd"], change["code"]): change["count"] for change in first["json"].get("upgrade", ())}
    assert changes == EXPECTED_CHANGES.get(upgrade.release, {})
    assert all(change["is_certain"] for change in first["json"].get("upgrade", ()))
    assert "upgrade" not in upgrade.folder.run("check FOLDER --json")["json"]


def test_next_night_changes_nothing_in_the_lms(upgrade):
    assert upgrade.night["json"]["waiting_for"] == ""
    assert upgrade.after.lms == upgrade.before.lms


def test_next_night_sends_esr_only_the_confirmations_of_its_files(upgrade):
    new_files = dict(upgrade.after.files.items() - upgrade.before.files.items())
    assert [name for name in new_files if "_CTC_" not in name] == []


def test_what_was_held_stays_held(upgrade):
    settled = REJECTED.get(upgrade.release, set())
    for name in ("status", "night"):
        recorded, current = count_issues(upgrade.recorded[name]), count_issues(getattr(upgrade, name))
        reported = {what for _, _, what, _ in recorded}
        assert reported | settled >= HELD
        assert {what for (_, _, what, _), _ in recorded.items() - current.items()} == settled & reported


def test_decisions_on_holds_are_kept(upgrade):
    holds = upgrade.folder.run("approvals list FOLDER --trust 901 --json")["json"]["holds"]
    rejected = {hold["id"] for hold in holds if hold["rejected"] == hold["count"]}
    assert rejected == REJECTED.get(upgrade.release, set())
    (day,) = upgrade.folder.run("accounts upcoming FOLDER --trust 901 --json")["json"]
    assert (day["approved"], day["held"]) == (1, False)


def test_next_night_continues_the_files_and_completions(upgrade):
    def summarise(output):
        return {
            vpd: (
                {file["name"]: file["status"] for file in trust["files"]},
                {state: number for state, number in trust["completions"].items() if number},
            )
            for vpd, trust in output["json"]["trusts"].items()
        }

    assert summarise(upgrade.night) == summarise(upgrade.recorded["night"])
    assert summarise(upgrade.night) != summarise(upgrade.status)


def test_trust_that_recorded_training_is_told_that_it_still_assigns(upgrade):
    assigning = {"901", "903"} if is_earlier(upgrade.release, "0.4.0") else set()
    for output in (upgrade.status, upgrade.night):
        assert {vpd for vpd, _, what, _ in count_issues(output) if what == "training-assigns"} == assigning


def test_trust_assigns_until_it_chooses_and_then_loses_no_completion(tmp_path):
    with open_released_folder("0.3.0", tmp_path) as folder:
        esr, day = folder.esr_by_vpd["901"], folder.clock.today()
        starter = esr.add_employee(day)
        esr.add(starter, FIRE, day)
        folder.run_night()
        show = "approvals show FOLDER assignment-removals --trust 901 --json"
        assert folder.run(show)["json"]["count"] == 0

        settings = yaml.safe_load((folder.path / CONFIG).read_text("utf-8"))
        settings["trusts"][0]["lms"] = settings["trusts"][0]["lms"] | {"plugin": {"assign": False}}
        (folder.path / CONFIG).write_text(yaml.safe_dump(settings), encoding="utf-8")
        issues = {what for vpd, _, what, _ in count_issues(folder.run_night()) if vpd == "901"}
        assert issues & {"training-assigns", "assignment-removals"} == {"assignment-removals"}
        hold = folder.run(show)["json"]
        assert {change["person_id"] for change in hold["changes"]} > {starter}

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
