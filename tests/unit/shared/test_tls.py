"""Which authorities are trusted, and how a failed certificate check is reported."""

import shutil
import ssl

import pytest

from shared.errors import ConfigurationError
from shared.messaging.rabbit_link import _add_authorities
from shared.network import tls
from shared.settings.environment import load_settings
from tests.integration.network.transport.servers import make_authority


@pytest.fixture
def own(tmp_path, monkeypatch):
    """Give the system one authority and the installation another; return the latter's file."""
    monkeypatch.setattr(tls, "SYSTEM_BUNDLES", (make_authority(tmp_path / "public").file,))
    for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("ESRBRIDGE_CA_FILE", str(make_authority(tmp_path / "own").file))
    return tmp_path / "own" / "authority.pem"


def count_authorities(context):
    return context.cert_store_stats()["x509_ca"]


def test_all_variables_add_to_the_system_store(own, tmp_path, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(make_authority(tmp_path / "file").file))
    make_authority(tmp_path / "folder").file.rename(tmp_path / "folder" / "0123abcd.0")
    monkeypatch.setenv("SSL_CERT_DIR", f"{tmp_path / 'folder'}:{tmp_path / 'missing'}")
    assert count_authorities(tls.create_ssl_context()) == 4
    assert count_authorities(ssl.create_default_context(cafile=tls.ca_bundle_path())) == 4


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_connection_ca_file_replaces_the_system_store(own, encoding):
    own.write_text(own.read_text() + "# Zoë's authority\n", encoding=encoding, newline="\r\n")
    assert count_authorities(tls.create_ssl_context(own)) == 1


def test_a_bundle_that_a_cleaner_removed_is_written_again(own):
    shutil.rmtree(tls.ca_bundle_path().parent)
    assert own.read_text() in tls.ca_bundle_path().read_text()


@pytest.mark.parametrize("content", [None, "", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"])
def test_an_unusable_ca_file_stops_the_start(own, content):
    own.unlink() if content is None else own.write_text(content)
    for use in (load_settings, tls.create_ssl_context, tls.ca_bundle_path):
        with pytest.raises(ConfigurationError, match=r"ESRBRIDGE_CA_FILE.*no readable PEM certificates"):
            use()


def test_a_ca_file_past_the_size_limit_is_told_the_limit(own):
    own.write_bytes(b" " * (2**24 + 1))
    with pytest.raises(ConfigurationError, match="larger than 16 MiB"):
        tls.create_ssl_context()


def test_the_broker_is_checked_against_the_bundle_unless_its_url_names_a_file(own):
    assert _add_authorities("amqps://broker.example/").query["cafile"] == str(tls.ca_bundle_path())
    assert _add_authorities("amqps://broker.example/?cafile=/ca.pem").query["cafile"] == "/ca.pem"


def test_a_failed_check_is_found_inside_other_errors():
    wrapped = ConnectionError(OSError("https://user:canary@lms.example", ssl.SSLCertVerificationError()))
    assert tls.describe_failure(wrapped) == "certificate not trusted"
    assert tls.describe_failure(ConnectionError("canary")) == "ConnectionError"
