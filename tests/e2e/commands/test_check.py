"""``esrbridge check`` finds errors in the settings before they are used."""

import json
import socket
from pathlib import Path

import pytest
from typer.testing import Result

from tests.support.cli import run_cli
from tests.support.trust_settings import format_settings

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
    report = json.loads(result.stdout)
    assert (result.exit_code, report) == (0, {"trusts": ["991"], "faults": [], "warnings": []})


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
    (tmp_path / "bridge.yaml").write_text(
        f'trusts:\n  - vpd: "991"\n    format: 2\n    lms: {lms}\n    accounts: {accounts}\n'
    )
    result = check(tmp_path, "--no-secrets")
    assert result.exit_code == (1 if key else 0), result.stdout
    assert (key or "errors: 0") in result.stdout


SITE = "https://learn.example/lms"
SHARED = {"purpose": "shared-site"}
OLD, NEW = {"purpose": "merger", "role": "old"}, {"purpose": "merger", "role": "new"}
HOST, EMPLOYER = {"purpose": "placements", "role": "host"}, {"purpose": "placements", "role": "employer"}


@pytest.mark.parametrize(
    ("url", "first", "second", "expected"),
    [
        ("https://LEARN.example:443/lms/", None, None, ["same LMS site as trust 991 without an agreement"]),
        ("https://learn.example/other", None, None, []),
        ("https://learn.example:8443/lms", None, None, []),
        (SITE, SHARED, SHARED, []),
        (SITE, OLD, NEW, []),
        (SITE, HOST, EMPLOYER, ["without an agreement"]),
        (SITE, OLD, None, ['Add {trust: "991", purpose: merger, role: new}', "without an agreement"]),
        (SITE, OLD, OLD, ["both trusts have 'role: old'", "without an agreement", "Give one of them 'role: new'"]),
        ("https://other.example", SHARED | {"trust": "993"}, None, ["that trust is not in the settings"]),
        ("https://other.example", SHARED, SHARED, ["name different sites"]),
        ("https://other.example", NEW, OLD, ["name different sites"]),
        ("https://other.example", HOST, EMPLOYER, []),
        ("", SHARED, SHARED, []),
    ],
)
def test_sites_and_agreements_that_do_not_fit_are_warnings(tmp_path, url, first, second, expected):
    trusts = [
        {
            "vpd": vpd,
            "lms": {"driver": "sandbox", "url": site} if site else {"driver": "files"},
            "agreements": [{"trust": other} | half] if half else [],
        }
        for vpd, other, site, half in (("991", "992", SITE, first), ("992", "991", url, second))
    ]
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": trusts}))
    result = check(tmp_path, "--no-secrets")
    *warnings, totals = result.stdout.splitlines()
    assert (result.exit_code, totals) == (0, "trusts: 2, errors: 0" + f", warnings: {len(expected)}" * bool(expected))
    for warning, text in zip(warnings, expected, strict=True):
        assert text in warning
        assert ": warning: trusts." in warning
    assert len(json.loads(check(tmp_path, "--no-secrets", "--json").stdout)["warnings"]) == len(expected)


@pytest.mark.parametrize(("choice", "warnings"), [({}, 1), ({"esr_requirements": "first"}, 0)])
def test_rules_that_esr_may_replace_are_a_warning_until_the_trust_has_chosen(tmp_path, choice, warnings):
    trust = {"vpd": "991", "compliance": {"rules": [{"subject": "fire_safety"}], **choice}}
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [trust]}))
    result = check(tmp_path)
    assert (result.exit_code, result.stdout.count("compliance.rules: these rules do not apply")) == (0, warnings)


@pytest.mark.parametrize(
    ("compliance", "is_valid", "words"),
    [
        ({"target_percent": 0.9}, True, "Write 90 if you mean 90%"),
        ({"targets": {"fire_safty": 90}}, True, "not the key of a subject"),
        ({"targets": {"fire_safety": 0.9}}, False, "not as a fraction"),
    ],
)
def test_a_mistyped_target_is_reported(tmp_path, compliance, is_valid, words):
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": "991", "compliance": compliance}]}))
    result = check(tmp_path)
    assert (result.exit_code == 0, words in result.output) == (is_valid, True)


@pytest.mark.parametrize("url", ["postgresql://admin:secret@127.0.0.1:{port}/bridge", "secret"])
def test_upgrade_check_refuses_an_unreadable_database_without_quoting_its_url(tmp_path: Path, url: str) -> None:
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": "991"}]}))
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        environment = {"ESRBRIDGE_ADMIN_DATABASE_URL": url.format(port=closed.getsockname()[1])}
        result = run_cli("check", tmp_path, "--no-secrets", "--upgrade", code=2, env=environment)
    assert "database" in result.stderr.lower()
    assert "secret" not in result.output


def test_check_gives_the_line_that_sends_local_competences_to_esr(tmp_path):
    settings = """
trusts:
  - vpd: '999'
    format: 2
    mappings:
      - {competence: 'NHS|CSTF|Fire Safety - 2 Years|', certification: FIRE}
      - {competence: '999|LOCAL|Cooking|', certification: COOK}
      - {competence: '999|LOCAL|Driving|', certification: DRIVE, direction: to-lms}
      - {competence_id: '31', certification: X}
"""
    line = 'for_esr: ["999|LOCAL|Cooking|", "31"]'
    (tmp_path / "bridge.yaml").write_text(settings, encoding="utf-8")
    assert line in run_cli("check", tmp_path).output

    (tmp_path / "bridge.yaml").write_text(f"{settings}    {line}\n", encoding="utf-8")
    assert "for_esr" not in run_cli("check", tmp_path).output


@pytest.mark.parametrize(
    ("options", "cause"), [(["--upgrade"], "no data to upgrade"), (["--trust", "991"], "--upgrade")]
)
def test_check_that_cannot_preview_an_upgrade_says_why(tmp_path, options, cause):
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": "991"}]}))
    assert cause in run_cli("check", tmp_path, *options, code=2).stderr
