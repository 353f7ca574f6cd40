"""Parses a database URL, translating libpq's options into asyncpg's."""

import os
import re
import ssl
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlencode

from sqlalchemy.engine import URL, make_url
from sqlalchemy.exc import ArgumentError

from shared.errors import ConfigurationError
from shared.network.tls import create_ssl_context

_DSN_OPTIONS: Final = frozenset(
    {
        "sslmode",
        "sslrootcert",
        "sslcert",
        "sslkey",
        "sslpassword",
        "sslcrl",
        "sslnegotiation",
        "ssl_min_protocol_version",
        "ssl_max_protocol_version",
        "target_session_attrs",
    }
)
"""Options that asyncpg accepts only in a DSN, not as arguments."""

_IGNORED_OPTIONS: Final = frozenset(
    {
        "application_name",  # each pool sets its own name
        "fallback_application_name",
        "client_encoding",
        "connect_timeout",  # fixed at 10 seconds
        "gssencmode",
        "keepalives",
        "keepalives_count",
        "keepalives_idle",
        "keepalives_interval",
        "sslcompression",
        "sslsni",
        "tcp_user_timeout",
    }
)

_DRIVER_OPTIONS: Final = frozenset(
    {
        "direct_tls",
        "host",
        "passfile",
        "port",
        "prepared_statement_cache_size",
        "ssl",
    }
)

_SEVERAL_HOSTS: Final = re.compile(r"^(?P<before>\w+://(?:[^/?#]*@)?)(?P<hosts>[^/?#@]*,[^/?#@]*)(?P<after>.*)$")


@dataclass(frozen=True, slots=True)
class DatabaseUrl:
    """A database's URL and connection options."""

    url: URL
    options: dict[str, Any] = field(default_factory=dict)
    """Arguments of ``asyncpg.connect``."""


def parse_database_url(url: str) -> DatabaseUrl:
    """Parse a database URL. Raises ConfigurationError, which never quotes it."""
    try:
        parsed = make_url(_split_hosts(url))
    except (ArgumentError, ValueError):
        raise ConfigurationError("the database URL is not valid. See docs/reference/postgresql.md") from None
    query = {key: value if isinstance(value, str) else value[-1] for key, value in parsed.query.items()}
    if query.get("channel_binding") == "require":
        raise ConfigurationError(
            "the database driver does not support 'channel_binding=require'. Remove it from the database URL and use "
            "'sslmode=verify-full' to verify the server"
        )
    if unknown := query.keys() - _DSN_OPTIONS - _IGNORED_OPTIONS - _DRIVER_OPTIONS - {"channel_binding", "options"}:
        raise ConfigurationError(f"unknown option in the database URL: {', '.join(sorted(unknown))}")
    options: dict[str, Any] = {}
    for_driver = {key: value for key, value in query.items() if key in _DSN_OPTIONS}
    if _uses_system_trust(for_driver):
        options["ssl"] = _create_system_ssl_context(for_driver)
        for_driver = {key: value for key, value in for_driver.items() if not key.startswith("ssl")}
    if for_driver:
        options["dsn"] = f"postgresql://?{urlencode(for_driver)}"
    if "options" in query:
        options["server_settings"] = {"options": query["options"]}
    return DatabaseUrl(parsed.set(query={key: parsed.query[key] for key in query.keys() & _DRIVER_OPTIONS}), options)


def _split_hosts(url: str) -> str:
    """Convert a multi-host URL (``one:5432,other:5432``) to the query string form that SQLAlchemy expects."""
    match = _SEVERAL_HOSTS.match(url)
    if match is None:
        return url
    hosts = [host if re.search(r":\d+$", host) else f"{host}:5432" for host in match["hosts"].split(",")]
    separator = "&" if "?" in match["after"] else "?"
    return f"{match['before']}{match['after']}{separator}{urlencode([('host', host) for host in hosts])}"


def _uses_system_trust(query: Mapping[str, str]) -> bool:
    """Whether to use the system's trust store: it was named, or verification is on and no CA file was given."""
    if (named := query.get("sslrootcert")) is not None:
        return named == "system"
    return (
        "PGSSLROOTCERT" not in os.environ
        and query.get("sslmode") in {"verify-ca", "verify-full"}
        and not Path("~/.postgresql/root.crt").expanduser().exists()
    )


def _create_system_ssl_context(query: Mapping[str, str]) -> ssl.SSLContext:
    context = create_ssl_context()
    context.check_hostname = query.get("sslmode") != "verify-ca"
    if certificate := query.get("sslcert"):
        try:
            context.load_cert_chain(certificate, query.get("sslkey"), query.get("sslpassword"))
        except OSError as error:
            raise ConfigurationError(
                f"cannot load 'sslcert' or 'sslkey' from the database URL: {error.strerror}"
            ) from None
    return context
