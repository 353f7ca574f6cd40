"""User name lookups in a real LDAP directory over TLS, including the failure cases."""

import ipaddress
import socket
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from cryptography import x509

from services.outbound.lms.ldap_directory import SEARCH_BATCH_SIZE, LdapDirectory
from shared.config.accounts import DirectorySettings
from shared.errors import ConfigurationError, DirectoryUnavailableError
from tests.integration.directory_server import (
    ACTIVE_DIRECTORY_SCHEMA,
    BASE,
    NON_LOCAL_ADDRESS,
    PASSWORD,
    TIME_LIMIT_BASE,
    DirectoryServer,
    directory_server,
)
from tests.integration.network.transport.servers import make_authority

PEOPLE = {
    "fplaceholder": "29000001",
    "rmockford": "29000002",
    "twice.a": "29000003",
    "twice.b": "29000003",
    "odd": "29*(00)4",
} | {f"user{n}": f"3{n:07}" for n in range(120)}


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DirectoryServer]:
    folder = tmp_path_factory.mktemp("directory")
    authority = make_authority(folder)
    names = x509.DNSName("localhost"), x509.IPAddress(ipaddress.ip_address(NON_LOCAL_ADDRESS))
    certificate = authority.certify(folder / "server.pem", *names)
    with directory_server(folder / "slapd", certificate, PEOPLE) as running:
        running.certificate = authority.file
        yield running


def make_directory(settings: DirectorySettings) -> LdapDirectory:
    def password() -> str:
        assert settings.password_file is not None
        return settings.password_file.read_text()

    return LdapDirectory(settings, password)


async def test_user_names_are_found_by_employee_number(server: DirectoryServer) -> None:
    usernames = await make_directory(server.settings()).find_usernames(["29000001", "29000002", "29999999"])
    assert usernames == {"29000001": "fplaceholder", "29000002": "rmockford"}


async def test_another_attribute_can_be_the_user_name(server: DirectoryServer) -> None:
    usernames = await make_directory(server.settings(attribute="mail")).find_usernames(["29000001"])
    assert usernames == {"29000001": "fplaceholder@trust.example"}


async def test_ambiguous_employee_number_matches_nobody(server: DirectoryServer) -> None:
    assert await make_directory(server.settings()).find_usernames(["29000003"]) == {}


async def test_filter_metacharacters_are_escaped(server: DirectoryServer) -> None:
    assert await make_directory(server.settings()).find_usernames(["29*(00)4", "*", "2900000*"]) == {"29*(00)4": "odd"}


async def test_large_lookup_is_split_into_several_searches(server: DirectoryServer) -> None:
    numbers = [f"3{n:07}" for n in range(120)]
    assert len(numbers) > 2 * SEARCH_BATCH_SIZE
    assert await make_directory(server.settings()).find_usernames(numbers) == {
        number: f"user{n}" for n, number in enumerate(numbers)
    }


async def test_empty_numbers_make_no_request(server: DirectoryServer) -> None:
    assert await make_directory(server.settings(url="ldaps://127.0.0.1:9")).find_usernames(["", ""]) == {}


async def test_local_directory_needs_no_tls(server: DirectoryServer) -> None:
    settings = server.settings(url=f"ldap://127.0.0.1:{server.plain_port}", ca_file=None)
    assert await make_directory(settings).find_usernames(["29000001"]) == {"29000001": "fplaceholder"}


async def test_remote_plain_port_uses_starttls(server: DirectoryServer) -> None:
    settings = server.settings(url=f"ldap://{NON_LOCAL_ADDRESS}:{server.plain_port}")
    assert await make_directory(settings).find_usernames(["29000001"]) == {"29000001": "fplaceholder"}
    with pytest.raises(DirectoryUnavailableError):
        await make_directory(settings.model_copy(update={"ca_file": None})).find_usernames(["29000001"])


async def test_certificate_must_match_the_host(server: DirectoryServer) -> None:
    with pytest.raises(DirectoryUnavailableError):
        await make_directory(server.settings(url=f"ldaps://127.0.0.1:{server.secured_port}")).find_usernames(
            ["29000001"]
        )


@pytest.mark.parametrize("scheme", ["ldap", "ldaps"])
async def test_unresponsive_directory_times_out(scheme: str, server: DirectoryServer) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        settings = server.settings(url=f"{scheme}://127.0.0.1:{silent.getsockname()[1]}", timeout_seconds=1)
        with pytest.raises(DirectoryUnavailableError):
            await make_directory(settings).find_usernames(["29000001"])


@pytest.mark.parametrize(
    "wrong",
    [
        lambda _: {"url": "ldaps://127.0.0.1:9"},
        lambda folder: {"password_file": write_secret(folder, "wrong")},
        lambda _: {"bind": f"uid=nobody,{BASE}"},
        lambda _: {"base": "dc=elsewhere,dc=example"},
        lambda folder: {"ca_file": make_authority(folder / "other").file},
        lambda _: {"ca_file": None},
    ],
    ids=[
        "nobody there",
        "wrong password",
        "unknown login",
        "no such place",
        "a stranger's certificate",
        "no authority",
    ],
)
async def test_every_failure_is_retryable_and_leaks_no_number_or_password(
    server: DirectoryServer, tmp_path: Path, wrong: Callable[[Path], dict[str, object]]
) -> None:
    with pytest.raises(DirectoryUnavailableError) as caught:
        await make_directory(server.settings(**wrong(tmp_path))).find_usernames(["29000001"])
    assert "29000001" not in str(caught.value)
    assert PASSWORD not in str(caught.value)
    assert caught.value.retryable


def write_secret(folder: Path, secret: str) -> Path:
    path = folder / "secret"
    path.write_text(secret)
    return path


@pytest.mark.parametrize("url", ["https://directory.example", "directory.example", "ldaps://"])
def test_invalid_url_is_refused_at_once(url: str) -> None:
    with pytest.raises(ConfigurationError, match=r"ldaps://directory\.example"):
        LdapDirectory(DirectorySettings(url=url, base=BASE), str)


def test_a_file_without_certificates_is_refused_at_once(server: DirectoryServer, tmp_path: Path) -> None:
    for file in (tmp_path / "missing", write_secret(tmp_path, "no certificate")):
        with pytest.raises(ConfigurationError, match="no readable PEM certificates"):
            make_directory(server.settings(ca_file=file))


@pytest.fixture(scope="module")
def referral_target() -> Iterator[socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setblocking(False)
        yield listener


@pytest.fixture(scope="module")
def forest(tmp_path_factory: pytest.TempPathFactory, referral_target: socket.socket) -> Iterator[DirectoryServer]:
    """A directory like Active Directory's: with disabled accounts, a limited login, and a referral to plain LDAP."""
    folder = tmp_path_factory.mktemp("forest")
    authority = make_authority(folder)
    certificate = authority.certify(folder / "server.pem", x509.DNSName("localhost"))
    entries = [
        f"dn: uid={uid},{BASE}\nobjectClass: inetOrgPerson\nobjectClass: extensibleObject\ncn: x\nsn: x\n"
        f"employeeNumber: {number}\nuserAccountControl: {flags}\nuserPassword: {PASSWORD}\n"
        for uid, number, flags in (("live", 1, 512), ("former", 1, 514), ("left", 2, 66050), ("other", 3, 66048))
    ]
    entries.append(
        f"dn: ou=moved,{BASE}\nobjectClass: referral\nobjectClass: extensibleObject\nou: moved\n"
        f"ref: ldap://127.0.0.1:{referral_target.getsockname()[1]}/{BASE}\n"
    )
    ldif = "\n".join(entries)
    with directory_server(folder / "slapd", certificate, {}, schema=ACTIVE_DIRECTORY_SCHEMA, ldif=ldif) as running:
        running.certificate = authority.file
        yield running


async def test_a_referral_is_not_followed(forest: DirectoryServer, referral_target: socket.socket) -> None:
    with pytest.raises(DirectoryUnavailableError, match="returned a referral to another server"):
        await make_directory(forest.settings(base=f"ou=moved,{BASE}", timeout_seconds=1)).find_usernames(["3"])
    # A reference beside the entries is no failure: Active Directory adds some to every search from a domain's root.
    assert await make_directory(forest.settings()).find_usernames(["3"]) == {"3": "other"}
    with pytest.raises(BlockingIOError):
        referral_target.accept()


@pytest.mark.parametrize(
    ("change", "cause"), [({"bind": f"uid=live,{BASE}"}, "size limit"), ({"base": TIME_LIMIT_BASE}, "time limit")]
)
async def test_a_partial_result_means_unavailable(forest: DirectoryServer, change: dict, cause: str) -> None:
    with pytest.raises(DirectoryUnavailableError, match=cause):
        await make_directory(forest.settings(**change)).find_usernames(["1", "3"])


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({}, {"1": "live", "3": "other"}),
        ({"filter": ""}, {"1": "live", "3": "other"}),
        ({"filter": "(objectClass=person)"}, {"1": "live", "3": "other"}),
        ({"filter": "(|(uid=former)(uid=other))"}, {"3": "other"}),
    ],
)
async def test_disabled_accounts_are_left_out_whatever_the_filter(forest, change: dict, expected: dict) -> None:
    assert await make_directory(forest.settings(**change)).find_usernames(["1", "2", "3"]) == expected


@pytest.mark.parametrize("text", ["uid=a", "(uid=a", "(uid=a)(uid=b)", "(uid=a))(|(uid=b)"])
def test_a_filter_that_is_not_one_expression_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="a single LDAP filter"):
        DirectorySettings(filter=text)


async def test_installation_cas_are_trusted_and_an_unknown_ca_is_reported(server, monkeypatch) -> None:
    for url in (f"ldaps://localhost:{server.secured_port}", f"ldap://{NON_LOCAL_ADDRESS}:{server.plain_port}"):
        directory = make_directory(server.settings(url=url, ca_file=None))
        monkeypatch.delenv("ESRBRIDGE_CA_FILE", raising=False)
        with pytest.raises(DirectoryUnavailableError, match="certificate not trusted"):
            await directory.find_usernames(["29000001"])
        monkeypatch.setenv("ESRBRIDGE_CA_FILE", str(server.certificate))
        assert await directory.find_usernames(["29000001"]) == {"29000001": "fplaceholder"}
