"""A revoked right stops at once and alone, whatever else is wrong with the settings."""

from functools import partial

import pytest
from structlog.testing import capture_logs

from services.console import main as console_main
from shared.contracts.administration.console import GET_CALLER
from shared.db.releases import SERVICES
from shared.errors import ConfigurationError
from shared.network.service_client import ServiceClient
from tests.service.harness import bearer, listening, running
from tests.support.settings_files import write_settings
from tests.support.waiting import eventually

NAMES = ("anna", "ben", "cleo")
TRUSTS = ({"vpd": "991"}, {"vpd": "992"})


@pytest.fixture
def run(database, passwords, rabbitmq_url, tmp_path):
    for name in NAMES:
        (tmp_path / name).write_text(name * 10)
    write_tokens(tmp_path, *NAMES)
    start = partial(running, database=database, broker=rabbitmq_url, files=tmp_path, follows=True)
    return lambda service, **options: start(service, password=passwords[service], **options)


def write_tokens(folder, *names, trusts=TRUSTS, **console):
    tokens = [{"name": name, "token_file": name, "grants": [{"trust": "991", "roles": ["viewer"]}]} for name in names]
    write_settings(folder, *trusts, console={"tokens": tokens} | console)


async def list_accepted(service, path="/v1/trusts/991/caller"):
    return [name for name in NAMES if (await service.anonymous.get(path, headers=bearer(name * 10))).is_success]


async def wait_for_accepted(console, *names):
    await eventually(lambda: list_accepted(console), lambda accepted: accepted == list(names))


async def wait_for_faults(service, *parts):
    def has_faults(body):
        return {key.split()[1] for key in body["waiting"] if key.startswith("settings ")} == set(parts)

    await service.wait_for_json("/health/ready", has_faults)


async def test_a_token_whose_file_is_deleted_stops_alone(run, tmp_path):
    async with run("console") as console:
        (tmp_path / "anna").unlink()
        await wait_for_accepted(console, "ben", "cleo")
        await wait_for_faults(console, "991")
        write_tokens(tmp_path, "anna", "cleo")
        await wait_for_accepted(console, "cleo")
    with capture_logs() as logs:
        async with run("console") as console:
            assert await list_accepted(console) == ["cleo"]
            write_tokens(tmp_path, "cleo")
            await wait_for_faults(console)
    assert f"the token 'anna' is refused: {tmp_path / 'anna'} cannot be read" in " ".join(
        log.get("error", "") for log in logs
    )


async def test_a_token_removed_from_invalid_settings_stops_and_never_returns(run, tmp_path):
    async with run("console") as console:
        write_tokens(tmp_path, "ben", colour="red")
        await wait_for_accepted(console, "ben")
        await wait_for_faults(console, "files")
    async with run("console") as console:
        assert await list_accepted(console) == ["ben"]
        write_tokens(tmp_path, "ben", "cleo")
        assert await eventually(lambda: list_accepted(console), lambda names: names != ["ben"]) == ["ben", "cleo"]


async def test_a_failed_reload_revokes_and_is_known_to_the_other_services(run, tmp_path, monkeypatch):
    build = console_main.build

    def build_without_993(context):
        if context.config.trust("993"):
            raise ConfigurationError("the cause")
        return build(context)

    monkeypatch.setattr(console_main, "build", build_without_993)
    async with run("console") as console, run("confirmations") as other:
        with capture_logs() as logs:
            write_tokens(tmp_path, "ben", trusts=[*TRUSTS, {"vpd": "993"}])
            await wait_for_accepted(console, "ben")
        assert "the cause" in str(logs)
        await wait_for_faults(other, "993")
        write_tokens(tmp_path, "ben")
        await wait_for_faults(other)


async def test_every_service_starts_although_secrets_are_missing(run, tmp_path):
    trust = {
        "vpd": "992",
        "senders": [{"name": "lms", "token_file": "gone"}],
        "lms": {"driver": "moodle-plugin", "url": "https://lms.example", "token_file": "gone"},
    }
    sign_in = {"issuer": "https://id.example", "client_id": "console", "client_secret_file": "gone"}
    write_tokens(tmp_path, "anna", trusts=[TRUSTS[0], trust], address="https://console.example", sign_in=sign_in)
    for name in SERVICES:
        async with run(name) as service:
            if name == "ingest":
                await wait_for_faults(service, "992")
            if name == "console":
                await wait_for_faults(service, "991", "992")
                assert await list_accepted(service) == ["anna"]
            assert (await service.anonymous.get("/health/live")).is_success


async def test_during_a_rotation_both_shared_tokens_are_accepted_and_the_first_is_sent(run, tmp_path):
    write_tokens(tmp_path)
    both = f"{'anna' * 10}\r\n{'ben' * 10}\n"
    async with run("people", token=both) as people, run("console", token=both) as console:
        assert await list_accepted(people, "/v1/trusts/991/people/summary") == ["anna", "ben"]
        assert await list_accepted(console) == ["anna", "ben"]
        async with listening(console) as address:
            await ServiceClient.over_http(address.url, f"{'ben' * 10}\n{'cleo' * 10}").call(GET_CALLER.at("991"))
