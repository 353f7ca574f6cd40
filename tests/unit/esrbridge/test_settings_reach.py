"""``check`` says which trusts a setting or an edit reaches, and ``admin settings`` where a value comes from."""

import json

import jsonschema
import pytest
import yaml

from esrbridge.settings.schema import render_schema
from tests.support.cli import run_cli

SETTINGS = """\
all_trusts:
  archive_days: 30
  lms: {moodle: {variables: 99}}
trusts:
  - {vpd: 991, format: 2, mode: plan}
  - {vpd: 992, format: 2, mode: plan, archive_days: 50}
  - vpd: 993
    lms: {driver: moodle-rest, url: "https://lms.example?key=sesame", token_file: token}
"""


@pytest.fixture
def file(tmp_path):
    (tmp_path / "bridge.yaml").write_text(SETTINGS)
    return tmp_path / "bridge.yaml"


def test_check_says_which_trusts_each_shared_setting_reaches(file):
    assert run_cli("check", file, "--no-secrets").stdout.splitlines()[:2] == [
        "all_trusts.archive_days: reaches 991, 993; overridden by 992",
        "all_trusts.lms.moodle.variables: reaches 993; does not suit 991, 992",
    ]


@pytest.mark.parametrize(
    ("old", "new", "lines"),
    [
        ("archive_days: 30", "archive_days: 40", ["archive_days: 30 -> 40, for 991, 993"]),
        ("  archive_days: 30\n", "", ["archive_days: 30 -> 400, for 991, 993"]),
        ("vpd: 991", "vpd: 994", ["vpd: 991 -> not set, for 991", "vpd: not set -> 994, for 994"]),
        ("sesame", "barley", ["a value that is not shown: hidden -> hidden, for 993"]),
        ("archive_days: 30", "archive_days: x", ["No trust's settings change."]),
    ],
)
def test_check_says_what_an_edit_changes_for_whom(file, old, new, lines):
    edited = file.with_name("edited.yaml")
    edited.write_text(SETTINGS.replace(old, new))
    printed = run_cli("check", edited, "--against", file, "--no-secrets", code=None).stdout.splitlines()
    assert [line for line in printed[:-1] if not line.startswith(str(edited))] == lines


def test_a_removed_rule_is_one_change(tmp_path):
    for name, subjects in (
        ("old", "fire_safety resuscitation moving_handling"),
        ("new", "resuscitation moving_handling"),
    ):
        shared = {"compliance": {"rules": [{"subject": subject} for subject in subjects.split()]}}
        (tmp_path / name).write_text(yaml.safe_dump({"all_trusts": shared, "trusts": [{"vpd": "991"}]}))
    printed = run_cli("check", tmp_path / "new", "--against", tmp_path / "old", "--no-secrets").stdout
    assert [line for line in printed.splitlines() if "->" in line] == [
        "compliance.rules: subject: fire_safety -> not set, for 991"
    ]


def test_check_warns_of_a_grant_for_a_mistyped_trust(file):
    file.write_text(SETTINGS + "console: {grants: [{group: analysts, trust: '919', roles: [viewer]}]}\n")
    assert "a grant names trust 919" in run_cli("check", file, "--no-secrets").stdout


def test_a_hosts_folder_of_settings_is_not_made_into_a_bridge(file):
    file.with_name("services.env").touch()
    assert "the console's address" in run_cli("reports", "tables", "list", file.parent, code=2).stderr
    assert not file.with_name("state").exists()


def test_a_trusts_values_are_shown_with_their_file_and_line(file):
    printed = run_cli("admin", "settings", file, "--trust", "993", "--json").stdout
    shown = {row["key"]: (row["value"], row["origin"], row["line"]) for row in json.loads(printed)}
    assert shown["archive_days"] == (30, "all_trusts", 2)
    assert shown["lms.driver"] == ("moodle-rest", "trust", 8)
    assert shown["completions.cut_off"] == ("18:00", "built-in", None)
    assert "sesame" not in printed + run_cli("admin", "settings", file, "--trust", "993").stdout


@pytest.mark.parametrize("options", [(), ("--trust", "999")])
def test_the_trust_must_be_clear(file, options):
    assert "one of: 991, 992, 993" in run_cli("admin", "settings", file, *options, code=2).stderr


def test_the_schema_allows_what_can_be_shared_and_nothing_else():
    validator = jsonschema.Draft202012Validator(json.loads(render_schema()))
    assert validator.is_valid(yaml.safe_load(SETTINGS))
    for shared in ({"mode": "live"}, {"esr": {"user": "a"}}, {"archive_days": 0}):
        assert not validator.is_valid({"all_trusts": shared})
