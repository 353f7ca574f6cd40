"""``esrbridge check`` finds errors in the settings before they are used."""

import json
from pathlib import Path

from typer.testing import Result

from tests.support.cli import run_cli

WHOLE = """\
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


def test_a_profile_and_secrets_that_are_not_there_are_faults(tmp_path: Path) -> None:
    (tmp_path / "bridge.yaml").write_text(WHOLE)
    told = check(tmp_path)
    assert told.exit_code == 1
    lines = told.stdout.replace(f"{tmp_path}/", "").splitlines()
    places = [line.partition(": ")[0] for line in lines[:-1]]
    assert places == ["bridge.yaml", "bridge.yaml:3", "bridge.yaml:4"]
    assert "secrets/sign-in" in lines[0]
    assert "ours.yaml cannot be read" in lines[1]
    assert "secrets/lms cannot be read" in lines[2]
    assert lines[-1] == "trusts: 1, errors: 3"


def test_a_pipeline_has_no_secrets_and_need_not_look_for_them(tmp_path: Path) -> None:
    (tmp_path / "bridge.yaml").write_text(WHOLE.replace("profile: ours.yaml", "name: First"))
    assert check(tmp_path).exit_code == 1
    told = check(tmp_path / "bridge.yaml", "--no-secrets", "--json")
    assert (told.exit_code, json.loads(told.stdout)) == (0, {"trusts": ["991"], "faults": []})


def test_settings_that_can_be_used_are_well(tmp_path: Path) -> None:
    (tmp_path / "secrets").mkdir()
    for name in ("lms", "sign-in"):
        (tmp_path / "secrets" / name).write_text("s3cret\n")
    (tmp_path / "bridge.yaml").write_text(WHOLE.replace("profile: ours.yaml", "name: First"))
    told = check(tmp_path)
    assert (told.exit_code, told.stdout) == (0, "trusts: 1, errors: 0\n")
