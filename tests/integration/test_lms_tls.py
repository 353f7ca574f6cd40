"""An LMS receives the token only if its certificate is valid. Uses real TLS and the services' own clients."""

import asyncio
from pathlib import Path

import httpx2
import pytest
from cryptography import x509

from esrbridge.targets.target import Target
from services.console.web.access.oidc import IdentityProvider
from shared.config.console import ConsoleSettings, SignIn
from shared.config.lms import LmsSettings
from shared.contracts.administration.common import LIST_ALL_ISSUES
from shared.contracts.staff.people import LIST_DUE_PEOPLE
from shared.errors import BridgeError, LmsUnavailableError
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.products.totara.client import TotaraClient
from shared.lms.web_services.client import MoodleClient
from shared.messaging.tracing.spans import Spans
from shared.network.service_client import ServiceClient
from tests.integration.network.transport.servers import LOOPBACK, Authority, make_authority
from tests.support.tls_site import TOKEN, serve_tls_site
from tests.support.waiting import TIMEOUT_SECONDS


async def query_site_info(url: str) -> object:
    client = MoodleClient(url, lambda: TOKEN, timeout=TIMEOUT_SECONDS, variables=50)
    try:
        return await client.query("core_webservice_get_site_info")
    finally:
        await client.close()


@pytest.fixture
def authority(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Authority:
    """A certificate authority that this process trusts."""
    trusted = make_authority(tmp_path / "trusted")
    monkeypatch.setenv("SSL_CERT_FILE", str(trusted.file))
    return trusted


async def test_lms_with_a_trusted_certificate_is_called(authority: Authority, tmp_path: Path) -> None:
    async with serve_tls_site(authority.certify(tmp_path / "lms.pem", LOOPBACK)) as (url, received):
        assert await query_site_info(url) == 7
    assert TOKEN.encode() in received[0]


async def test_lms_with_an_untrusted_or_wrong_certificate_receives_nothing(
    authority: Authority, tmp_path: Path
) -> None:
    untrusted = make_authority(tmp_path / "stranger").certify(tmp_path / "stranger.pem", LOOPBACK)
    wrong_host = authority.certify(tmp_path / "elsewhere.pem", x509.DNSName("lms.elsewhere.example"))
    for certificate in (untrusted, wrong_host):
        async with serve_tls_site(certificate) as (url, received):
            with pytest.raises(LmsUnavailableError, match="certificate not trusted"):
                await query_site_info(url)
        assert received == []


async def test_the_console_verifies_the_certificate_of_a_service_on_https(authority: Authority, tmp_path: Path) -> None:
    async def call_service(signer: Authority) -> int:
        async with serve_tls_site(signer.certify(tmp_path / "service.pem", LOOPBACK)) as (url, _):
            client = ServiceClient.over_http(url, TOKEN)._connect("people")
            return (await client.get("/json")).json()

    assert await call_service(authority) == 7
    with pytest.raises(httpx2.ConnectError, match="CERTIFICATE_VERIFY_FAILED"):
        await call_service(make_authority(tmp_path / "stranger"))


async def test_every_http_client_reports_an_untrusted_certificate(authority, tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("ESRBRIDGE_API_TOKEN", TOKEN)
    async with serve_tls_site(make_authority(tmp_path / "stranger").certify(tmp_path / "lms.pem", LOOPBACK)) as (
        url,
        _,
    ):
        totara = TotaraClient(LmsSettings(url=url), lambda: TOKEN)
        for call in (
            lambda: totara.request({"query": "{}"}),
            lambda: SandboxDriver(url, TOKEN)._send("GET", "/"),
            lambda: ServiceClient.over_http(url, TOKEN).call(LIST_ALL_ISSUES.on("people")),
            lambda: Target(url, "999").read(LIST_DUE_PEOPLE),
        ):
            with pytest.raises(BridgeError, match="certificate not trusted"):
                await call()


@pytest.mark.parametrize("variable", ["ESRBRIDGE_CA_FILE", "SSL_CERT_FILE"])
async def test_own_authorities_are_trusted_beside_the_public_ones(variable, tmp_path, monkeypatch) -> None:
    public, own, renewed = (make_authority(tmp_path / name) for name in ("public", "own", "renewed"))
    monkeypatch.setattr("shared.network.tls.SYSTEM_BUNDLES", (public.file,))
    monkeypatch.setenv(variable, str(own.file))
    for signer in (public, own, renewed):
        if signer is renewed:  # without a restart
            renewed.file.replace(own.file)
        async with serve_tls_site(signer.certify(tmp_path / "lms.pem", LOOPBACK)) as (url, _):
            assert await query_site_info(url) == 7


async def test_the_identity_provider_is_checked_against_the_same_authorities(tmp_path, monkeypatch) -> None:
    own = make_authority(tmp_path / "own")
    async with serve_tls_site(own.certify(tmp_path / "provider.pem", LOOPBACK)) as (url, received):
        console = ConsoleSettings(address="https://bridge.example", sign_in=SignIn(issuer=url, client_id="bridge"))
        provider = IdentityProvider(console, str, [])
        with pytest.raises(BridgeError, match="certificate not trusted"):
            await provider._request_json("GET", f"{url}/json")
        monkeypatch.setenv("ESRBRIDGE_CA_FILE", str(own.file))
        with pytest.raises(BridgeError, match="returned 200"):
            await provider._request_json("GET", f"{url}/json")
    assert len(received) == 1


async def test_traces_reach_a_collector_with_a_certificate_of_our_own_authority(tmp_path, monkeypatch) -> None:
    own = make_authority(tmp_path / "own")
    monkeypatch.setenv("ESRBRIDGE_CA_FILE", str(own.file))
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(make_authority(tmp_path / "other").file))
    async with serve_tls_site(own.certify(tmp_path / "collector.pem", LOOPBACK)) as (url, received):
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", url)
        spans = Spans("people")
        spans.record("json", f"00-{'1' * 32}-{'1' * 16}-01", 0, {}, first=True)
        await asyncio.to_thread(spans.close)
    assert received[0].startswith(b"POST /v1/traces")
