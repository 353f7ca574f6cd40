"""``esrbridge init --host --systemd``: the services as plain processes of one account."""

import os
import re
import stat
import subprocess
from pathlib import Path

import pytest

from esrbridge.settings.passwords import read_roles, service_passwords
from shared.config import load_config
from shared.db.releases import SERVICES
from shared.settings.environment import load_settings
from tests.support.cli import run_cli
from tests.support.init_options import MOODLE
from tests.support.prerequisites import require_program

OWNER = "postgresql://owner:an%40password@db1.example:5432,db2.example:5432/bridge?sslmode=require"
BROKER = "amqps://bridge:another@mq.example/bridge"


@pytest.fixture
def host(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    return tmp_path / "our 100%i $settings"


def init(host, *options, code=0, **variables):
    env = {"ESRBRIDGE_ADMIN_DATABASE_URL": OWNER, "ESRBRIDGE_BROKER_URL": BROKER} | variables
    options = options or ("--vpd", "999", "--lms", "files")
    return run_cli(
        "init", host, "--host", "--systemd", "--data", host.parent / "our 5%n data", *options, code=code, env=env
    )


def read_unit_variables(host, unit):
    text = (host / f"systemd/esrbridge-{unit}.service").read_text().replace("%%", "%")
    variables = dict(re.findall(r'^Environment="?(\w+)=(.*?)"?$', text, re.MULTILINE))
    [file] = re.findall(r"^EnvironmentFile=(.*)$", text, re.MULTILINE)
    return variables | dict(re.findall(r"^(\w+)='(.*)'$", Path(file).read_text(), re.MULTILINE))


def test_each_unit_gets_its_own_login_and_the_port_at_which_the_others_call_it(host, monkeypatch):
    init(host, ESRBRIDGE_ROLE_PREFIX="staging")
    migration = read_unit_variables(host, "migrate")
    owner, passwords = service_passwords(migration)
    assert (owner, read_roles(migration).prefix) == (OWNER, "staging")
    addresses = load_config(host / "bridge.yaml").console.services.model_dump()
    for service in SERVICES:
        monkeypatch.setattr(os, "environ", read_unit_variables(host, service))
        settings = load_settings()
        login = f"staging_{service}:{passwords[service]}"
        assert settings.database_url == OWNER.replace("owner:an%40password", login)
        assert (settings.broker_url, settings.config) == (BROKER, host / "bridge.yaml")
        assert settings.api_token == (host / "passwords/api_token").read_text().strip()
        assert (settings.files / "999/from-esr").is_dir()
        assert service == "console" or addresses[service] == f"http://{settings.host}:{settings.port}"


@pytest.mark.system
def test_systemd_accepts_the_units(host, tmp_path):
    init(host)
    command = [require_program("systemd-analyze", "systemd"), "--user", "verify", *(host / "systemd").iterdir()]
    result = subprocess.run(
        command, env={"XDG_RUNTIME_DIR": str(tmp_path)}, capture_output=True, text=True, check=False
    )
    assert result.returncode == 0, result.stderr
    assert "esrbridge" not in result.stdout + result.stderr  # a setting that it ignores is only a warning


def test_only_the_account_can_read_secrets_passwords_and_data_whatever_the_umask(host, tmp_path):
    (tmp_path / "token").write_text("for the LMS")
    previous = os.umask(0)
    try:
        init(host)
        run_cli("init", host, "--host", "--vpd", "998", *MOODLE, "--lms-secret-file", tmp_path / "token")
    finally:
        os.umask(previous)
    private = [host / "secrets", host / "passwords", *(tmp_path / "our 5%n data").iterdir()]
    private += [*(host / "secrets").rglob("*"), *(host / "passwords").rglob("*")]
    assert {stat.S_IMODE(path.stat().st_mode) for path in private} == {0o700, 0o600}
    assert {path.stat().st_gid for path in private} == {os.getegid()}


def test_the_steps_are_systemds_also_for_a_later_trust_and_a_pilot(host, tmp_path):
    run_cli("init", tmp_path / "pilot", "--vpd", "997", "--lms", "files")
    (tmp_path / "pilot/state").mkdir()
    first = init(host).stdout
    later = run_cli("init", host, "--host", "--vpd", "998", "--lms", "files").stdout
    pilot = run_cli("init", host, "--host", "--from", tmp_path / "pilot").stdout
    assert "systemctl --user enable --now esrbridge.target" in first
    assert f"cp FULL_FILE '{tmp_path}/our 5%n data/files'/998/from-esr/" in later
    assert "/passwords/admin' esrbridge admin import 997 997.zip" in pilot
    assert not re.search(
        "docker|compose|10001|password@", (first + later + pilot).replace(str(tmp_path), ""), re.IGNORECASE
    )


@pytest.mark.parametrize("variable", ["ESRBRIDGE_ADMIN_DATABASE_URL", "ESRBRIDGE_BROKER_URL"])
def test_a_server_without_a_url_is_refused_without_showing_the_value(host, variable):
    error = init(host, code=2, **{variable: "http://me:hidden@db.example"}).stderr
    assert variable in error
    assert "hidden" not in error
    assert not host.exists()


def test_root_a_path_with_a_wildcard_and_a_folder_for_compose_are_refused(host, tmp_path, monkeypatch):
    assert "systemd would misread" in init(tmp_path / "a*", code=2).stderr
    run_cli("init", tmp_path / "compose", "--host", "--data", tmp_path / "srv", "--vpd", "998", "--lms", "files")
    assert "only to a new folder" in init(tmp_path / "compose", code=2).stderr
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    assert "not as root" in init(host, code=2).stderr
