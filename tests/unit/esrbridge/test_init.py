"""``esrbridge init`` and the schema for editors."""

import json
import stat

import jsonschema
import pytest
import yaml
from typer.testing import CliRunner

from esrbridge.cli import app
from esrbridge.commands import setup
from shared.config import load_config
from tests.support.cli import run_cli
from tests.support.init_options import FTPS, MOODLE, SFTP, TOTARA


def load_trust(folder):
    [trust] = load_config(folder / "bridge.yaml").trusts
    return trust


@pytest.mark.parametrize("options", [(*TOTARA, *SFTP), (*MOODLE, *FTPS), ("--lms", "files")])
def test_settings_are_safe_and_pass_check_and_the_schema(tmp_path, options):
    printed = run_cli("init", tmp_path, "--vpd", "012", *options).stdout
    for name in ("lms", "esr") if len(options) > 2 else ():
        assert f"in {tmp_path}/secrets/{name}" in printed
        (tmp_path / "secrets" / name).write_text("a secret")
    assert run_cli("check", tmp_path).stdout.endswith("errors: 0\n")
    trust = load_trust(tmp_path)
    assert (trust.vpd, trust.mode, trust.compliance.esr_requirements) == ("012", "plan", "added")
    assert trust.retention.leavers_days is None
    if trust.lms.url:
        assert (trust.accounts.link.by, trust.accounts.owners.idnumber) == ("auto", "lms")
    assert (tmp_path / "012/from-esr").is_dir()
    assert f"esrbridge doctor {tmp_path}" in printed
    schema, settings = (
        json.loads(run_cli("admin", "schema").stdout),
        yaml.safe_load((tmp_path / "bridge.yaml").read_text()),
    )
    assert json.loads((tmp_path / "bridge.schema.json").read_text()) == schema
    jsonschema.validate(settings, schema)
    jsonschema.validate({"trusts": [{"vpd": 999, "people": {"include": {"organisations": [500001]}}}]}, schema)
    settings["trusts"][0]["mod"] = "plan"
    with pytest.raises(jsonschema.ValidationError, match="'mod' was unexpected"):
        jsonschema.validate(settings, schema)


@pytest.mark.parametrize("name", ['St Mary\'s: "Ysbyty Môn" # 1', "x\nmode: live", "NO", "{{ 1 }}", "back\\slash"])
def test_a_name_stays_text(tmp_path, name):
    run_cli("init", tmp_path, "--vpd", "999", "--lms", "files", "--name", name)
    assert (load_trust(tmp_path).name, load_trust(tmp_path).mode) == (name, "plan")


def test_questions_are_repeated_until_answered_and_the_secret_is_private(tmp_path, monkeypatch):
    monkeypatch.setattr(setup, "_is_terminal", lambda: True)
    typed = ["RXX", "999", "Example", "Moodle", "learn.example", "https://learn.example", "a-token", "", "3", "2190"]
    result = CliRunner().invoke(
        app, ["init", str(tmp_path), "--audit-days", "400"], input="\n".join(typed) + "\n" * 4 + "lms\n"
    )
    assert result.exit_code == 0, result.output
    for hint in ("enter the three digits", "starts with https://", "days from 30 to"):
        assert hint in result.output
    assert "audit entry" not in result.output
    assert "a-token" not in result.output + (tmp_path / "bridge.yaml").read_text()
    trust = load_trust(tmp_path)
    assert (trust.lms.driver, trust.retention.leavers_days, trust.retention.audit_days) == ("moodle-plugin", 2190, 400)
    assert trust.compliance.uses_lms
    assert trust.lms.token_file.read_text() == "a-token\n"
    assert stat.S_IMODE(trust.lms.token_file.stat().st_mode) == 0o600


@pytest.mark.parametrize("options", [TOTARA, MOODLE])
@pytest.mark.parametrize("secret", ["a-secret", ""])
def test_the_plugin_comes_before_the_secret(tmp_path, monkeypatch, options, secret):
    monkeypatch.setattr(setup, "_is_terminal", lambda: True)
    result = CliRunner().invoke(app, ["init", str(tmp_path), "--vpd", "999", *options], input=f"\n{secret}" + "\n" * 9)
    before, after = result.output.split("(hidden; empty: add it later)")
    assert "First install the plugin" in before
    assert f"docs/connecting/{options[1]}.md" in before
    assert ("Install the plugin" in after) == (not secret)


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ((), "--vpd is missing; --lms is missing"),
        (("--vpd", "1234", *MOODLE[:-1], "https://learn.example/login/index.php"), "999; --lms-url: enter the site's"),
        (("--vpd", "999", "--lms", "totara"), "--lms-url is missing; --client-id is missing"),
        (("--vpd", "999", "--lms", "moodle", "--lms-url", "http://learn.example"), "starts with https://"),
        (("--vpd", "999", "--lms", "moodle", "--lms-url", "https://"), "starts with https://"),
        (("--vpd", "999", "--lms", "files", "--esr-host", "esr.example"), "--esr-host needs --esr sftp or ftps"),
        (("--vpd", "999", "--lms", "files", *SFTP[:-1], "SHA256:abc"), "--esr-host-key: invalid host key"),
        (("--vpd", "999", "--lms", "files", *FTPS, "--esr-host", "ftp://esr.example"), "esr.host"),
        (("--vpd", "999", "--lms", "files", "--archive-days", "0"), "at least 1"),
    ],
)
def test_wrong_options_are_named_and_nothing_is_written(tmp_path, options, expected):
    assert expected in run_cli("init", tmp_path / "new", *options, code=2).stderr
    assert not (tmp_path / "new").exists()


def test_leaving_a_prompt_writes_nothing(tmp_path, monkeypatch):
    monkeypatch.setattr(setup, "_is_terminal", lambda: True)
    assert "Cancelled" in run_cli("init", tmp_path / "new", code=2).stderr
    assert not (tmp_path / "new").exists()


def test_existing_settings_are_not_overwritten(tmp_path):
    (tmp_path / "bridge.yaml").write_text("mine")
    assert "already exists" in run_cli("init", tmp_path, "--sample", code=2).stderr
    assert [path.read_text() for path in tmp_path.iterdir()] == ["mine"]


@pytest.mark.parametrize(("source", "esr"), [("", "added"), ("esr", "only"), ("rules", "added")])
def test_requirements_are_assumed_unless_a_source_is_given(tmp_path, source, esr):
    command = ["init", str(tmp_path), "--vpd", "999", "--lms", "files", "--requirements"]
    assert "only the LMS's plugin" in CliRunner().invoke(app, [*command, "lms"]).output
    assert CliRunner().invoke(app, [*command, source]).exit_code == 0
    assert run_cli("check", tmp_path).output == "trusts: 1, errors: 0\n"
    settings = load_trust(tmp_path).compliance
    assert (settings.is_assumed, settings.esr_requirements) == (not source, esr)
