"""``esrbridge admin secrets`` gives each service the secrets that it uses, and no others."""

import typing
from pathlib import Path

import pytest
import yaml
from pydantic import BaseModel

from esrbridge.settings.secret_copies import HANDOVER_SECONDS, READERS, keep_copying
from shared.config import TrustConfig
from tests.support.cli import run_cli

TRUST = """
vpd: "999"
format: 2
esr: {transport: ftps, host: esr.example, user: bridge, password_file: secrets/esr}
lms: {driver: moodle-plugin, url: "https://lms.example", token_file: secrets/999/lms}
accounts:
  directory: {ca_file: ./secrets/directory}
senders: [{name: rota, token_file: secrets/sender}]
notify: [{address_file: secrets/teams}]
"""
CONSOLE = 'tokens: [{name: sam, token_file: secrets/token-sam, grants: [{trust: "*", roles: [operator]}]}]'
EXPECTED = {
    "ingest": {"esr", "999/lms", "sender"},
    "outbound": {"esr", "999/lms", "directory"},
    "console": {"teams", "token-sam"},
}


@pytest.fixture
def host(tmp_path):
    folder = tmp_path / "etc"
    (folder / "secrets/999").mkdir(parents=True)
    for name in set().union(*EXPECTED.values(), {"unused"}):
        (folder / "secrets" / name).write_text(f"the secret {name}")
    settings = {"trusts": [yaml.safe_load(TRUST)], "console": yaml.safe_load(CONSOLE)}
    (folder / "bridge.yaml").write_text(yaml.safe_dump(settings))
    return folder


def list_copies(folder):
    return {
        name: {path.relative_to(folder / name).as_posix() for path in (folder / name).rglob("[!.]*") if path.is_file()}
        for name in READERS
    }


def edit_settings(host, old, new):
    (host / "bridge.yaml").write_text((host / "bridge.yaml").read_text().replace(old, new))


def test_each_service_gets_the_secrets_that_it_uses(host, tmp_path):
    run_cli("admin", "secrets", host, tmp_path / "out")
    assert list_copies(tmp_path / "out") == EXPECTED
    assert (tmp_path / "out/outbound/999/lms").read_text() == "the secret 999/lms"

    edit_settings(host, "secrets/token-sam", "secrets/../bridge.yaml")
    run_cli("admin", "secrets", host, tmp_path / "out")
    assert list_copies(tmp_path / "out")["console"] == {"teams"}


def test_a_folder_with_other_files_is_left_alone(host, tmp_path):
    (tmp_path / "out/console").mkdir(parents=True)
    (tmp_path / "out/console/notes").touch()
    assert "has other files" in run_cli("admin", "secrets", host, tmp_path / "out", code=2).stderr
    assert [path.name for path in (tmp_path / "out").rglob("*")] == ["console", "notes"]


def test_copies_follow_the_files_and_outlast_invalid_settings(host, tmp_path):
    output = tmp_path / "out"

    def act():
        """Each yield waits for one poll."""
        assert list_copies(output) == EXPECTED
        unchanged = (output / "ingest/sender").stat()
        (host / "secrets/esr").write_text("changed")
        (host / "secrets/token-sam").unlink()
        yield
        assert (output / "ingest/esr").read_text() == "changed"
        assert list_copies(output)["console"] == {"teams"}
        assert (output / "ingest/sender").stat().st_ino == unchanged.st_ino
        edit_settings(host, "ftps", "mistyped")
        yield from range(int(HANDOVER_SECONDS) + 2)
        assert list_copies(output)["ingest"] == EXPECTED["ingest"]
        edit_settings(host, "mistyped", "ftps")
        edit_settings(host, "secrets/sender", "secrets/unused")
        yield
        assert list_copies(output)["ingest"] == EXPECTED["ingest"] | {"unused"}
        yield from range(int(HANDOVER_SECONDS))
        assert list_copies(output)["ingest"] == {"esr", "999/lms", "unused"}

    polls = act()
    with pytest.raises(StopIteration):
        keep_copying(host / "bridge.yaml", output, lambda _: next(polls))


def names_files(annotation):
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        fields = annotation.model_fields.items()
        return any(
            (name.endswith("_file") and Path in (field.annotation, *typing.get_args(field.annotation)))
            or names_files(field.annotation)
            for name, field in fields
        )
    return any(map(names_files, typing.get_args(annotation)))


def test_every_part_of_a_trust_that_can_name_a_secret_has_a_reader():
    parts = {name for name, field in TrustConfig.model_fields.items() if names_files(field.annotation)}
    assert parts == {"esr", "lms", "posts", "senders", "accounts", "notify"}
