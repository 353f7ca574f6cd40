"""How a service process starts, reports invalid settings and shuts down."""

import logging
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Mapping
from importlib import import_module
from pathlib import Path

import httpx2
import pytest
import structlog

from esrbridge.embedded import as_role
from esrbridge.local.processes import free_ports
from shared.db.releases import SERVICES
from shared.platform.service.runtime import serve
from tests.integration.db.pgbouncer import pgbouncer
from tests.support.waiting import TIMEOUT_SECONDS, eventually_sync

Start = Callable[..., str]

SECRET = "Secr3t-of-the-database"
CONFIG = "trusts:\n  - vpd: '991'\n"
VALID_SETTINGS = {
    "ESRBRIDGE_DATABASE_URL": f"postgresql://esrbridge_people:{SECRET}@127.0.0.1:1/esrbridge",
    "ESRBRIDGE_BROKER_URL": f"amqp://guest:{SECRET}@127.0.0.1:1/",
}


@pytest.fixture
def secrets(tmp_path: Path) -> Path:
    folder = tmp_path / "secrets"
    folder.mkdir()
    return folder


@pytest.fixture
def start(secrets: Path, monkeypatch: pytest.MonkeyPatch) -> Start:
    """Start a service in this process with settings that it must refuse, and return its exit message."""

    def refuse(settings: Mapping[str, str], service: str = "people") -> str:
        monkeypatch.setenv("ESRBRIDGE_SECRETS_DIR", str(secrets))
        for name, value in settings.items():
            monkeypatch.setenv(name, value)
        try:
            with pytest.raises(SystemExit) as caught:
                serve(service, import_module(f"services.{service}.main").build)
        finally:
            structlog.reset_defaults()
            logging.getLogger().handlers.clear()
        return str(caught.value)

    return refuse


def write_config(tmp_path: Path, content: str = CONFIG) -> dict[str, str]:
    path = tmp_path / "bridge.yaml"
    path.write_text(content)
    return {"ESRBRIDGE_CONFIG": str(path)}


def assert_refused(message: str, *expected: str) -> None:
    """Assert that the message is one line that names every problem and contains no secret."""
    assert len(message.strip().splitlines()) == 1
    assert message.startswith("CONFIGURATION: ")
    for word in expected:
        assert word in message
    assert "Traceback" not in message
    assert SECRET not in message


# --- as subprocesses: exit codes and output ---


def command(settings: Mapping[str, str], secrets: Path) -> tuple[list[str], dict[str, str]]:
    """Return the command and an environment with only the given settings, ignoring this machine's own."""
    clean_env = {name: value for name, value in os.environ.items() if not name.startswith("ESRBRIDGE_")}
    overrides = {"ESRBRIDGE_SECRETS_DIR": str(secrets)} | dict(settings)
    return [sys.executable, "-m", "services.people.main"], clean_env | overrides


def run(settings: Mapping[str, str], secrets: Path) -> subprocess.CompletedProcess[str]:
    arguments, environment = command(settings, secrets)
    return subprocess.run(arguments, env=environment, capture_output=True, text=True, timeout=300, check=False)


def test_process_without_settings_exits_with_one_line_naming_them_all(secrets: Path) -> None:
    result = run({}, secrets)
    assert (result.returncode, result.stdout) == (1, "")
    assert_refused(result.stderr, "ESRBRIDGE_", "database_url", "broker_url", "config")


def test_process_with_invalid_settings_exits_without_printing_their_values(tmp_path: Path, secrets: Path) -> None:
    wrong = {"ESRBRIDGE_DATABASE_URL": f"mysql://user:{SECRET}@db/esrbridge", "ESRBRIDGE_PORT": "0"}
    result = run(VALID_SETTINGS | write_config(tmp_path) | wrong, secrets)
    assert (result.returncode, result.stdout) == (1, "")
    assert_refused(result.stderr, "database_url", "port")
    assert "broker_url" not in result.stderr


def test_refused_database_login_exits_without_printing_the_password(
    tmp_path: Path, secrets: Path, database: str, rabbitmq_url: str
) -> None:
    wrong = {"ESRBRIDGE_DATABASE_URL": as_role(database, "people", SECRET), "ESRBRIDGE_BROKER_URL": rabbitmq_url}
    result = run(write_config(tmp_path) | wrong | {"ESRBRIDGE_PORT": str(free_ports(1)[0])}, secrets)
    assert result.returncode != 0
    assert "InvalidPasswordError" in result.stderr
    assert SECRET not in result.stderr
    assert [line for line in result.stderr.splitlines() if not line.startswith("{")] == []


def test_a_pooler_in_transaction_mode_is_refused_at_once_with_the_remedy(
    tmp_path: Path, secrets: Path, database: str, passwords: Mapping[str, str]
) -> None:
    with pgbouncer(tmp_path / "pgbouncer", as_role(database, "people", passwords["people"]), mode="transaction") as url:
        settings = {"ESRBRIDGE_DATABASE_URL": url, "ESRBRIDGE_PORT": str(free_ports(1)[0])}
        result = run(VALID_SETTINGS | write_config(tmp_path) | settings, secrets)
    assert result.returncode != 0
    assert "DATABASE_POOLING" in result.stderr
    assert "pool_mode to session" in result.stderr
    assert "waiting for database" not in result.stderr
    assert passwords["people"] not in result.stderr


def test_service_runs_until_sigterm_and_shuts_down_cleanly(
    tmp_path: Path, secrets: Path, database: str, passwords: Mapping[str, str], rabbitmq_url: str
) -> None:
    [port] = free_ports(1)
    settings = write_config(tmp_path) | {
        "ESRBRIDGE_DATABASE_URL": as_role(database, "people", passwords["people"]),
        "ESRBRIDGE_BROKER_URL": rabbitmq_url,
        "ESRBRIDGE_PORT": str(port),
        "ESRBRIDGE_API_TOKEN": "a token",
    }
    arguments, environment = command(settings, secrets)
    with subprocess.Popen(arguments, env=environment, stderr=subprocess.PIPE, text=True) as process:
        try:
            eventually_sync(lambda: process.poll() is not None or is_ready(port))
            headers = {"Authorization": "Bearer a token"}
            summary = httpx2.get(f"http://127.0.0.1:{port}/v1/trusts/991/people/summary", headers=headers)
            assert summary.status_code == 200, summary.text
            process.terminate()
            _, log = process.communicate(timeout=TIMEOUT_SECONDS)
        finally:
            process.kill()
    assert process.returncode in {0, -signal.SIGTERM}
    assert [line for line in log.splitlines() if not line.startswith("{")] == []
    for secret in (passwords["people"], "a token"):
        assert secret not in log


@pytest.mark.system
def test_service_that_waits_for_its_broker_says_what_to_check_and_obeys_sigterm(
    tmp_path: Path, secrets: Path, database: str, passwords: Mapping[str, str]
) -> None:
    login = {"ESRBRIDGE_DATABASE_URL": as_role(database, "people", passwords["people"])}
    settings = VALID_SETTINGS | write_config(tmp_path) | login | {"ESRBRIDGE_PORT": str(free_ports(1)[0])}
    arguments, environment = command(settings, secrets)
    with subprocess.Popen(arguments, env=environment, stderr=subprocess.PIPE, text=True) as process:
        try:
            warning = next(line for line in process.stderr if "waiting for database and broker" in line)
            process.terminate()
            retries = sum("waiting for database and broker" in line for line in process.stderr)
        finally:
            process.kill()
    assert "virtual host" in warning
    assert retries < 30, "it gives up by itself only after about 120"


def is_ready(port: int) -> bool:
    try:
        return httpx2.get(f"http://127.0.0.1:{port}/health/ready", timeout=TIMEOUT_SECONDS).status_code == 200
    except httpx2.TransportError:
        return False


# --- in this process, which is faster: invalid settings ---


@pytest.mark.parametrize("service", SERVICES)
def test_every_service_names_every_missing_setting(start: Start, service: str) -> None:
    assert_refused(start({}, service), "ESRBRIDGE_", "database_url", "broker_url", "config")


@pytest.mark.parametrize("missing", ["ESRBRIDGE_DATABASE_URL", "ESRBRIDGE_BROKER_URL", "ESRBRIDGE_CONFIG"])
def test_one_missing_setting_is_named_alone(start: Start, tmp_path: Path, missing: str) -> None:
    settings = VALID_SETTINGS | write_config(tmp_path)
    del settings[missing]
    message = start(settings)
    assert_refused(message, missing.removeprefix("ESRBRIDGE_").lower())
    assert message.count("is missing") == 1


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("ESRBRIDGE_DATABASE_URL", f"mysql://user:{SECRET}@db/esrbridge"),
        ("ESRBRIDGE_DATABASE_URL", ""),
        ("ESRBRIDGE_BROKER_URL", f"http://guest:{SECRET}@broker"),
        ("ESRBRIDGE_PORT", "0"),
        ("ESRBRIDGE_PORT", SECRET),
        ("ESRBRIDGE_LOG_LEVEL", "LOUD"),
        ("ESRBRIDGE_SCAN_SECONDS", "0"),
        ("ESRBRIDGE_SETTLE_SECONDS", "-1"),
        ("ESRBRIDGE_CLAIM_SECONDS", "soon"),
        ("ESRBRIDGE_NOW", "yesterday"),
    ],
)
def test_a_wrong_setting_is_named_without_its_value(start: Start, tmp_path: Path, name: str, value: str) -> None:
    message = start(VALID_SETTINGS | write_config(tmp_path) | {name: value})
    assert_refused(message, name.removeprefix("ESRBRIDGE_").lower())
    assert len(value) < 3 or value not in message


def test_two_invalid_settings_are_reported_together(start: Start, tmp_path: Path) -> None:
    settings = VALID_SETTINGS | write_config(tmp_path) | {"ESRBRIDGE_PORT": "0", "ESRBRIDGE_LOG_LEVEL": "LOUD"}
    assert_refused(start(settings), "port", "log_level")


@pytest.mark.parametrize(
    ("said", "wanted"),
    [
        ("trusts: []\n", "trusts"),
        ("trusts:\n  - vpd: 'x'\n", "trusts.0.vpd"),
        ("trusts:\n  - vpd: '991'\n    colour: blue\n", "trusts.0.colour"),
        ("trusts:\n  - vpd: '991'\n  - vpd: '991'\n", "trust 991 is listed more than once"),
        ("trusts: [\n", "not valid YAML"),
        ("", "bridge.yaml"),
    ],
)
def test_invalid_bridge_yaml_is_refused_with_the_error_location(
    start: Start, tmp_path: Path, said: str, wanted: str
) -> None:
    message = start(VALID_SETTINGS | write_config(tmp_path, said))
    assert message.startswith("CONFIGURATION: ")
    assert wanted in message


def test_missing_bridge_yaml_is_named(start: Start, tmp_path: Path) -> None:
    assert_refused(start(VALID_SETTINGS | {"ESRBRIDGE_CONFIG": f"{tmp_path}/none.yaml"}), "none.yaml")


@pytest.mark.parametrize(
    ("service", "said", "wanted"),
    [
        ("ingest", "profile: esr-unknown", "esr-unknown"),
        ("ingest", "profile: none.yaml", "none.yaml"),
        ("outbound", "profile: none.yaml", "none.yaml"),
    ],
)
def test_missing_file_referenced_by_bridge_yaml_is_named(
    start: Start, tmp_path: Path, service: str, said: str, wanted: str
) -> None:
    message = start(VALID_SETTINGS | write_config(tmp_path, f"trusts:\n  - vpd: '991'\n    {said}\n"), service)
    assert_refused(message, wanted)


def test_settings_may_come_from_secret_files(start: Start, tmp_path: Path, secrets: Path) -> None:
    for name, value in VALID_SETTINGS.items():
        (secrets / name.lower()).write_text(f"{value}\n")
    assert_refused(start({"ESRBRIDGE_CONFIG": f"{tmp_path}/none.yaml"}), "none.yaml")
