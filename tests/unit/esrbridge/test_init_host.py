"""``esrbridge init --host``: one folder of settings for the services."""

import os
import re
import shutil
import stat
import subprocess
from datetime import date
from pathlib import Path

import pytest
import yaml
from typer.testing import CliRunner

from esrbridge.cli import app
from esrbridge.commands import setup
from shared.config import load_config
from tests.support.cli import run_cli
from tests.support.init_options import MOODLE, SFTP
from tests.support.profiles import EXAMPLE
from tests.unit.deploy.chart import ROOT

FRAMEWORK = "subjects: [{key: fire_safety, names: [Fire Safety Awareness]}]\n"


@pytest.fixture
def host(tmp_path):
    return tmp_path / "etc"


def init(host, *options, code=0):
    data = () if (host / "bridge.yaml").exists() else ("--data", host.parent / "srv")
    return run_cli("init", host, "--host", *data, *options, code=code)


def add(host, vpd, *options, code=0):
    return init(host, "--vpd", vpd, *(() if "--lms" in options else ("--lms", "files")), *options, code=code)


def load_trusts(folder):
    return {trust.vpd: trust for trust in load_config(folder / "bridge.yaml").trusts}


def read_all(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def test_the_folder_holds_everything_that_the_trust_names(host, tmp_path):
    given = tmp_path / "given"
    files = {
        "--profile": write(given / "Our ESR.YAML", EXAMPLE.read_text()),
        "--framework": write(given / "subjects.yml", FRAMEWORK),
        "--lms-secret-file": write(given / "secret", "for the LMS"),
        "--esr-password-file": write(given / "sftp/secret", "for ESR"),
    }
    add(host, "012", *MOODLE, *SFTP, *(word for option in files.items() for word in option))
    shutil.rmtree(given)
    mounted = host.rename(tmp_path / "as a container sees it")

    assert run_cli("check", mounted).stdout.endswith("errors: 0\n")
    trust = load_trusts(mounted)["012"]
    assert Path(trust.profile).read_text() == EXAMPLE.read_text()
    assert (trust.lms.token_file.read_text(), trust.esr.password_file.read_text()) == ("for the LMS", "for ESR")
    assert (mounted / "frameworks/012.yaml").read_text() == FRAMEWORK
    assert trust.mode == "plan"


def test_a_single_trusts_folder_takes_a_profile_too(tmp_path):
    run_cli("init", tmp_path, "--vpd", "999", "--lms", "files", "--profile", EXAMPLE)
    assert Path(load_trusts(tmp_path)["999"].profile) == tmp_path / "profiles/999.yaml"


def test_env_sets_only_variables_that_compose_reads_and_paths_that_exist(host):
    add(host, "999")
    variables = dict(re.findall(r"^(\w+)=(.*)$", (host / ".env").read_text(), re.MULTILINE))
    compose = (ROOT / "docker-compose.yml").read_text()
    assert all(f"${{{name}:-" in compose for name in variables if not name.startswith("COMPOSE_"))
    assert all((ROOT / name).is_file() for name in variables["COMPOSE_FILE"].split(":"))
    assert Path(variables["ESRBRIDGE_CONFIG_FILE"]) == host
    assert read_all(Path(variables["ESRBRIDGE_SECRETS"])).keys() == yaml.safe_load(compose)["secrets"].keys()


def test_passwords_are_those_that_make_secrets_would_write(host):
    add(host, "999")
    written = read_all(host / "passwords")
    for url in (host / "passwords").glob("*_database_url"):
        url.unlink()
    subprocess.run([ROOT / "deploy/compose/make-secrets", host / "passwords"], check=True, capture_output=True)
    assert read_all(host / "passwords") == written
    assert written["rabbitmq_conf"].split()[-1] in written["broker_url"]


@pytest.mark.parametrize("umask", [0o000, 0o077])
def test_settings_are_readable_and_secrets_are_not_whatever_the_umask(host, umask):
    previous = os.umask(umask)
    try:
        add(host, "999", "--profile", EXAMPLE)
    finally:
        os.umask(previous)
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in (host, *host.rglob("*"))}
    assert {modes[name] for name in ("etc", "trusts.d", "profiles")} == {0o755}
    assert {modes[name] for name in ("bridge.yaml", "999.yaml")} == {0o644}
    assert (modes["passwords"], modes["secrets"] & 0o027) == (0o700, 0)


def test_another_trust_changes_no_existing_file(host):
    add(host, "999", "--profile", EXAMPLE)
    before = read_all(host)
    printed = add(host, "998", *MOODLE, "--profile", host / "profiles/999.yaml").stdout

    after = read_all(host)
    assert after.pop("trusts.d/998.yaml")
    assert after == before
    assert f"Save the missing secret in {host}/secrets/998-lms" in printed
    assert "docker compose up" not in printed
    assert load_trusts(host)["998"].profile == load_trusts(host)["999"].profile


def test_a_file_that_a_removed_trust_left_is_not_replaced(host, tmp_path):
    add(host, "999", "--profile", EXAMPLE)
    (host / "trusts.d/999.yaml").unlink()
    add(host, "999", "--profile", write(tmp_path / "new.yaml", EXAMPLE.read_text() + "# corrected\n"))
    assert (host / "profiles/999.yaml").read_text() == EXAMPLE.read_text()
    assert Path(load_trusts(host)["999"].profile).read_text().endswith("# corrected\n")


@pytest.mark.parametrize("name", ["999.yaml", "example hospital.yml", "999.yaml.waiting"])
def test_a_trust_is_never_added_twice(host, name):
    add(host, "999")
    (host / "trusts.d/999.yaml").rename(host / "trusts.d" / name)
    before = read_all(host)
    assert "already has trust 999" in add(host, "999", code=2).stderr
    assert read_all(host) == before


@pytest.mark.parametrize("option", ["--profile", "--framework"])
@pytest.mark.parametrize("text", ["kinds: [", "vpd: '999'", "- a list"])
def test_an_unusable_file_is_named_and_nothing_is_written(host, tmp_path, option, text):
    given = write(tmp_path / "ours.yaml", text)
    error = add(host, "999", option, given, code=2).stderr
    assert str(given) in error
    assert "Nothing was written" in error
    assert not host.exists()


@pytest.mark.parametrize(
    ("existing", "said"),
    [
        ({"bridge.yaml": "trusts: [{vpd: '901'}]"}, "give a new folder and --from"),
        ({"bridge.yaml": "trusts_from: ["}, "Correct that first"),
        ({"trusts.d/901.yaml": "vpd: '901'"}, "Restore that file"),
        ({"bridge.yaml": "trusts_from: trusts.d", "secrets/admin_database_url": "x"}, "upgrade-notes.md"),
    ],
)
def test_a_folder_of_another_kind_is_left_alone(host, existing, said):
    for name, text in existing.items():
        write(host / name, text)
    before = read_all(host)
    assert said in add(host, "999", code=2).stderr
    assert read_all(host) == before


def test_the_first_run_asks_about_sign_in_and_mail_and_the_second_does_not(host, monkeypatch):
    monkeypatch.setattr(setup, "_is_terminal", lambda: True)
    about_trust = ["Example", "files", *[""] * 7, "no-such.yaml", str(EXAMPLE)]
    about_host = [
        *("Sam Jones", "sam-jones", "bridge.host.example", "https://bridge.host.example"),
        *("https://login.host.example/realm", "esr-bridge", "a-client-secret", "hosting"),
        *("smtp.host.example", "465", "bridge", "a-mail-password", "bridge@host.example", "ops", "ops@host.example"),
    ]
    command = ["init", str(host), "--host", "--data", str(host.parent / "srv")]
    for typed in (["999", *about_trust, *about_host], ["998", *about_trust]):
        result = CliRunner().invoke(app, command, input="\n".join(typed) + "\n")
        assert result.exit_code == 0, result.output
        assert "a-client-secret" not in result.output

    assert run_cli("check", host).stdout.endswith("errors: 0\n")
    console = load_config(host / "bridge.yaml").console
    assert console.sign_in.client_secret_file.read_text() == "a-client-secret\n"
    assert (console.mail.security, console.mail.password_file.read_text()) == ("tls", "a-mail-password\n")
    assert [token.name for token in console.tokens] == ["sam-jones"]
    assert load_trusts(host).keys() == {"998", "999"}


def test_the_commented_settings_are_valid(host):
    add(host, "999")
    text = (host / "bridge.yaml").read_text()
    (host / "bridge.yaml").write_text(re.sub(r"^  # (?=[a-z_]+:|  )", "  ", text, flags=re.MULTILINE))
    console = load_config(host / "bridge.yaml").console
    assert all((console.sign_in, console.mail, console.notify, console.grants))


@pytest.fixture
def pilot(tmp_path):
    folder = tmp_path / "pilot"
    write(folder / "our-esr.yaml", EXAMPLE.read_text())
    write(folder / "secrets/lms", "a-token")
    write(folder / "ours.yaml", FRAMEWORK)
    settings = """
framework: ours.yaml
trusts:
  - vpd: 012
    # Agreed with HR.
    profile: our-esr.yaml
    lms: &site
      driver: moodle-plugin
      url: https://learn.trust.example
      token_file: secrets/lms
    accounts: {link: {by: auto}}
  - {vpd: "902", lms: *site, accounts: {link: {by: auto}}}
"""
    write(folder / "bridge.yaml", settings)
    return folder


def test_a_pilots_trusts_keep_their_settings_comments_and_files(host, pilot):
    before, expected = read_all(pilot), load_trusts(pilot)
    printed = init(host, "--from", pilot).stdout
    assert read_all(pilot) == before
    shutil.rmtree(pilot)

    assert "trusts: 2, errors: 0" in run_cli("check", host).stdout
    assert "not copied" not in printed
    assert "# Agreed with HR." in (host / "trusts.d/012.yaml").read_text()
    paths = {"profile": True, "framework": True, "lms": {"token_file"}}
    for vpd, trust in load_trusts(host).items():
        assert trust.model_dump(exclude=paths) == expected.pop(vpd).model_dump(exclude=paths)
        assert trust.lms.token_file.read_text() == "a-token"
        assert (host / f"frameworks/{vpd}.yaml").read_text() == FRAMEWORK
    assert not expected


def test_a_pilots_holidays_become_its_trusts(host, pilot):
    write(pilot / "bridge.yaml", (pilot / "bridge.yaml").read_text() + "extra_holidays: [04/06/2027]")
    init(host, "--from", pilot)
    assert {trust.calendar.extra_holidays for trust in load_trusts(host).values()} == {(date(2027, 6, 4),)}


def share(host, settings):
    file = host / "bridge.yaml"
    file.write_text(file.read_text().replace("\nall_trusts:\n", f"\nall_trusts: {settings}\n"))


def test_a_new_trust_takes_the_settings_for_all_trusts_that_it_was_not_asked_about(host):
    add(host, "999")
    write(host / "profiles/all.yaml", EXAMPLE.read_text())
    share(host, "{archive_days: 90, profile: profiles/all.yaml, retention: {audit_days: 400, leavers_days: 40}}")
    add(host, "901", "--leavers-days", "50")
    trust = load_trusts(host)["901"]
    assert (trust.archive_days, trust.retention.audit_days, trust.retention.leavers_days) == (90, 400, 50)


def test_no_trust_is_added_while_the_settings_for_all_trusts_have_a_mistake(host):
    add(host, "999")
    share(host, "{mode: live}")
    assert "all_trusts.mode: cannot be set for all trusts" in add(host, "901", code=2).stderr


def test_a_moved_trust_keeps_its_values_whatever_either_bridge_sets_for_all_trusts(host, tmp_path):
    old = write(tmp_path / "old/bridge.yaml", "all_trusts: {surges: {max_updates_always: 7}}\ntrusts: [{vpd: 901}]")
    add(host, "999")
    share(
        host,
        "{surges: {max_updates_always: 9}, archive_days: 9, retention: {leavers_days: 40}, "
        "compliance: {targets: {fire_safety: 95}}, accounts: {link: {by: nothing}}, lms: {driver: files}}",
    )
    init(host, "--from", old.parent)
    moved, before = load_trusts(host)["901"], load_trusts(old.parent)["901"]
    unused = {"accounts": {"link"}}  # this trust's driver links no accounts
    assert moved.model_dump(exclude=unused) == before.model_dump(exclude=unused)


def test_a_pilots_framework_does_not_reach_the_hosts_other_trusts(host, pilot):
    add(host, "999")
    before = read_all(host)
    init(host, "--from", pilot, "--vpd", "902")
    assert read_all(host).items() > before.items()
    assert load_trusts(host).keys() == {"902", "999"}


def test_a_pilot_that_has_run_is_not_served_before_its_data_has_moved(host, pilot):
    add(host, "999")
    (pilot / "state").mkdir()
    printed = init(host, "--from", pilot, "--vpd", "012").stdout
    assert load_trusts(host).keys() == {"999"}
    steps = re.findall(r" (pause|mv|export|import|pilot's|resume) \S*012", printed)
    assert steps == ["pause", "mv", "export", "import", "pilot's", "resume"]


def test_a_pilot_is_taken_whole_or_not_at_all(host, pilot):
    add(host, "902")
    before = read_all(host)
    assert "already has trust 902" in init(host, "--from", pilot, code=2).stderr
    assert read_all(host) == before
