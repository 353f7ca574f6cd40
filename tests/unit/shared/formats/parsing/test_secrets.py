"""Secret files saved by Notepad, PowerShell or a shell all yield the same secret."""

import traceback
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import asyncssh
import pytest
from hypothesis import given
from hypothesis import strategies as st

from esrbridge.settings.passwords import administrators_url
from services.console.web.access.guard import load_api_clients
from shared.common.config_types.connections import Connection
from shared.config.console import ConsoleSettings
from shared.config.loading import read_settings
from shared.config.secret_file import create_secret_reader
from shared.errors import ConfigurationError
from shared.formats.parsing.secrets import read_key, read_secret
from shared.formats.parsing.text import NotTextError, decode_text
from shared.network.tls import create_ssl_context
from shared.network.transport.remote import make_remote
from shared.settings.secrets import with_secrets
from tests.integration.network.transport.servers import make_authority

SECRET = "canary-token-of-a-trust"

SAVED = {
    "shell": SECRET.encode() + b"\n",
    "no line end": SECRET.encode(),
    "Notepad": b"\xef\xbb\xbf" + SECRET.encode() + b"\r\n",
    "PowerShell": b"\xff\xfe" + f"{SECRET}\r\n".encode("utf-16-le"),
    "UTF-16, the other way round": b"\xfe\xff" + f"{SECRET}\r\n".encode("utf-16-be"),
    "UTF-16 without a mark": SECRET.encode("utf-16-le"),
    "pasted with blanks": f"  {SECRET}\t\r\n\r\n".encode(),
}

GRANTS = [{"trust": "*", "roles": ["operator"]}]

READERS: dict[str, Callable[[Path], str]] = {
    "a driver": lambda path: create_secret_reader("999", path)(),
    "the console": lambda path: (
        load_api_clients(
            ConsoleSettings.model_validate({"tokens": [{"name": "x", "token_file": path, "grants": GRANTS}]}), []
        )[0].token
    ),
    "the migration": lambda path: administrators_url({"ESRBRIDGE_SECRETS_DIR": str(path.parent)}),
    "a connection": read_secret,
}


@pytest.mark.parametrize("saved", SAVED.values(), ids=SAVED)
@pytest.mark.parametrize("read", READERS.values(), ids=READERS)
def test_every_reader_gets_the_same_secret_from_every_encoding(
    tmp_path: Path, read: Callable[[Path], str], saved: bytes
) -> None:
    path = tmp_path / "esrbridge_admin_database_url"
    path.write_bytes(saved)
    assert read(path) == SECRET


def test_a_password_with_a_pound_sign_may_be_in_windows_1252(tmp_path: Path) -> None:
    (tmp_path / "word").write_bytes(b"canary\xa34711\r\n")
    assert read_secret(tmp_path / "word") == "canary£4711"


@pytest.mark.parametrize(
    ("saved", "said"),
    [
        (b"", "is empty"),
        (b"\xef\xbb\xbf \r\n", "is empty"),
        (b"canary\nmore\n", "must contain only the secret, on a single line"),
        (b"\xff\xfecanary!", "is not a text file"),
        (b"canary\x81\x8d", "is not a text file"),
        (b"0\x82\x04\xa4canary\0", "is not a text file"),
    ],
)
def test_invalid_secret_file_is_reported_without_its_content(tmp_path: Path, saved: bytes, said: str) -> None:
    (tmp_path / "word").write_bytes(saved)
    with pytest.raises(ConfigurationError, match=f"word {said}") as refused:
        read_secret(tmp_path / "word")
    assert "canary" not in "".join(traceback.format_exception(refused.value)).replace(str(tmp_path), "")


@given(st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0\ufeff")))
def test_text_is_decoded_with_or_without_a_byte_order_mark(said: str) -> None:
    for encoding, mark in (("utf-8", b""), ("utf-8", b"\xef\xbb\xbf"), ("utf-16-le", b"\xff\xfe")):
        assert decode_text(mark + said.encode(encoding)) == said


@given(st.binary())
def test_bytes_are_text_or_refused(raw: bytes) -> None:
    with suppress(NotTextError):
        assert "\0" not in decode_text(raw)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_ssh_key_is_accepted_in_any_encoding(tmp_path: Path, encoding: str) -> None:
    key = asyncssh.generate_private_key("ssh-ed25519")
    private = key.export_private_key().decode()
    (tmp_path / "key").write_text(private, encoding=encoding, newline="\r\n")
    assert read_key(tmp_path / "key") == private
    connection = {"transport": "sftp", "host": "sftp.example", "user": "bridge", "collect_from": "/out"}
    connection |= {"key_file": str(tmp_path / "key"), "host_key": key.export_public_key().decode().strip()}
    assert make_remote(Connection.model_validate(connection))


def test_unusable_secret_is_an_error_of_its_setting(tmp_path: Path) -> None:
    directory = "{url: 'ldaps://directory.example', base: dc=x, bind: cn=x, password_file: word, ca_file: ca}"
    (tmp_path / "bridge.yaml").write_text(f"trusts:\n- vpd: 999\n  accounts: {{directory: {directory}}}\n")
    (tmp_path / "word").write_bytes(b"\0canary")
    (tmp_path / "ca").write_text("canary")
    (section,) = read_settings(tmp_path / "bridge.yaml").sections
    errors = [(error.place.rpartition(".")[2], error.text) for error in with_secrets(section, tmp_path).faults]
    assert errors == [
        ("password_file", f"{tmp_path / 'word'} is not a text file. Save it as UTF-8"),
        ("ca_file", f"{tmp_path / 'ca'}: no readable PEM certificates found"),
    ]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_every_authority_of_a_file_is_trusted_in_any_encoding(tmp_path: Path, encoding: str) -> None:
    both = [make_authority(tmp_path / name).file.read_text() for name in ("one", "two")]
    (tmp_path / "ca.pem").write_text("".join(both), encoding=encoding)
    assert create_ssl_context(tmp_path / "ca.pem").cert_store_stats()["x509_ca"] == 2
