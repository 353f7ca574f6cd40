"""Database URLs as used in production: with TLS, behind a pooler and with several hosts."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from urllib.parse import quote

import pytest
from sqlalchemy import text
from sqlalchemy.engine import make_url

from esrbridge.embedded import as_role
from esrbridge.local.processes import free_ports
from shared.common.transient_errors import get_error_code
from shared.db.engine import make_engine
from shared.db.url import parse_database_url
from shared.errors import ConfigurationError
from tests.integration.db.pgbouncer import pgbouncer


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("pgbouncer")


@pytest.fixture(scope="module")
def secured(folder: Path, shared_database: str, passwords: Mapping[str, str]) -> Iterator[str]:
    """The URL of a server that accepts only TLS."""
    with pgbouncer(folder, as_role(shared_database, "people", passwords["people"]), tls="require") as url:
        yield url


async def session_settings(url: str) -> tuple[str, ...]:
    engine = make_engine(url, name="test", pool=2)
    try:
        async with engine.connect() as connection:
            names = ("jit", "plan_cache_mode", "timezone", "application_name")
            return tuple([str(await connection.scalar(text(f"SHOW {name}"))) for name in names])
    finally:
        await engine.dispose()


EXPECTED_SETTINGS = ("off", "force_custom_plan", "UTC", "test")


async def test_a_session_has_our_settings_with_a_pooler_and_without(secured: str, shared_database: str) -> None:
    assert await session_settings(f"{secured}?sslmode=require") == EXPECTED_SETTINGS
    assert await session_settings(shared_database) == EXPECTED_SETTINGS


@pytest.mark.parametrize(
    "options",
    [
        "sslmode=require",
        "sslmode=require&channel_binding=prefer&connect_timeout=10&application_name=other",
        "ssl=require",
        "sslmode=verify-ca&sslrootcert={authority}",
        "sslmode=verify-full&sslrootcert={authority}&target_session_attrs=any",
    ],
)
async def test_url_options_of_managed_services_work(secured: str, folder: Path, options: str) -> None:
    query = options.format(authority=quote(str(folder / "authority.pem"), safe=""))
    assert await session_settings(f"{secured}?{query}") == EXPECTED_SETTINGS


@pytest.mark.parametrize("options", ["sslmode=verify-full", "sslmode=verify-full&sslrootcert=system"])
async def test_without_a_named_authority_the_system_has_to_trust_the_server(
    secured: str, folder: Path, options: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(Exception, match="certificate verify failed") as caught:
        await session_settings(f"{secured}?{options}")
    assert get_error_code(caught.value) == "DATABASE_REFUSED"
    monkeypatch.setenv("SSL_CERT_FILE", str(folder / "authority.pem"))
    assert await session_settings(f"{secured}?{options}") == EXPECTED_SETTINGS


async def test_a_server_of_another_name_is_not_trusted(secured: str, folder: Path) -> None:
    wrong_host_url = make_url(secured).set(host="127.0.0.1").render_as_string(hide_password=False)
    authority = quote(str(folder / "authority.pem"), safe="")
    with pytest.raises(Exception, match="certificate verify failed"):
        await session_settings(f"{wrong_host_url}?sslmode=verify-full&sslrootcert={authority}")


async def test_writable_host_is_chosen_among_several(shared_database: str) -> None:
    parsed = make_url(shared_database)
    (closed_port,) = free_ports(1)
    hosts = f"{parsed.host}:{closed_port},{parsed.host}:{parsed.port}"
    url = f"postgresql://{parsed.username}:{parsed.password}@{hosts}/{parsed.database}?target_session_attrs=read-write"
    assert await session_settings(url) == EXPECTED_SETTINGS


@pytest.mark.parametrize(
    ("url", "said"),
    [
        ("postgresql://u:secret@db/x?sslmod=require", "unknown option in the database URL: sslmod"),
        ("postgresql://u:secret@db/x?channel_binding=require", "verify-full"),
        ("postgresql://u:secret@db:port/x", "URL is not valid"),
        ("secret", "URL is not valid"),
    ],
)
def test_unsupported_url_is_refused_without_being_quoted(url: str, said: str) -> None:
    with pytest.raises(ConfigurationError, match=said) as caught:
        parse_database_url(url)
    assert "secret" not in str(caught.value)
