"""``esrbridge check`` finds errors in the settings before they are used."""

import json
from pathlib import Path

import pytest
from typer.testing import Result

from tests.support.cli import run_cli

SETTINGS = """\
trusts:
  - vpd: "991"
    profile: ours.yaml
    lms: {driver: sandbox, url: "http://127.0.0.1:1", token_file: secrets/lms}
console:
  address: https://bridge.example
  sign_in: {issuer: "https://id.example", client_id: us, client_secret_file: secrets/sign-in}
"""


def check(*arguments: str | Path) -> Result:
    return run_cli("check", *arguments, code=None)


def test_missing_profile_and_secrets_are_errors(tmp_path: Path) -> None:
    (tmp_path / "bridge.yaml").write_text(SETTINGS)
    result = check(tmp_path)
    assert result.exit_code == 1
    lines = result.stdout.replace(f"{tmp_path}/", "").splitlines()
    locations = [line.partition(": ")[0] for line in lines[:-1]]
    assert locations == ["bridge.yaml", "bridge.yaml:3", "bridge.yaml:4"]
    assert "secrets/sign-in" in lines[0]
    assert "ours.yaml cannot be read" in lines[1]
    assert "secrets/lms cannot be read" in lines[2]
    assert lines[-1] == "trusts: 1, errors: 3"


def test_no_secrets_option_skips_the_secret_files(tmp_path: Path) -> None:
    (tmp_path / "bridge.yaml").write_text(SETTINGS.replace("profile: ours.yaml", "name: First"))
    assert check(tmp_path).exit_code == 1
    result = check(tmp_path / "bridge.yaml", "--no-secrets", "--json")
    assert (result.exit_code, json.loads(result.stdout)) == (0, {"trusts": ["991"], "faults": []})


def test_valid_settings_pass(tmp_path: Path) -> None:
    (tmp_path / "secrets").mkdir()
    for name in ("lms", "sign-in"):
        (tmp_path / "secrets" / name).write_text("s3cret\n")
    (tmp_path / "bridge.yaml").write_text(SETTINGS.replace("profile: ours.yaml", "name: First"))
    result = check(tmp_path)
    assert (result.exit_code, result.stdout) == (0, "trusts: 1, errors: 0\n")


PLUGIN = "{driver: totara-plugin, url: 'https://t.example', graphql: {client_id: us, client_secret_file: s}}"
MOODLE = "{driver: moodle-rest, url: 'https://m.example', token_file: t, moodle: {known_user: EMP1}}"


@pytest.mark.parametrize(
    ("lms", "accounts", "key"),
    [
        (PLUGIN, "{jobs: true, owners: {idnumber: lms}, link: {by: auto}}", None),
        (PLUGIN, "{jobs: true, hierarchies: true}", "accounts.hierarchies"),
        (MOODLE, "{jobs: true}", "accounts.jobs"),
        (MOODLE, "{owners: {idnumber: lms}}", "accounts.owners.idnumber"),
        ("{driver: files}", "{link: {by: auto}}", "accounts.link.by"),
        ("{driver: files}", "{owners: {email: lms}}", "accounts.owners.email"),
    ],
)
def test_setting_that_the_drivers_would_ignore_is_an_error(tmp_path, lms, accounts, key):
    (tmp_path / "bridge.yaml").write_text(f'trusts:\n  - vpd: "991"\n    lms: {lms}\n    accounts: {accounts}\n')
    result = check(tmp_path, "--no-secrets")
    assert result.exit_code == (1 if key else 0), result.stdout
    assert (key or "errors: 0") in result.stdout
