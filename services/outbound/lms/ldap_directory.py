"""Looks up usernames in a trust's LDAP directory.

ldap3 is synchronous and its connections are cheap, so each batch of lookups uses its own thread and connection, with a
timeout on every step.
"""

import asyncio
import ssl
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

import ldap3
from ldap3.core.exceptions import LDAPException
from ldap3.core.results import RESULT_REFERRAL, RESULT_SIZE_LIMIT_EXCEEDED, RESULT_SUCCESS, RESULT_TIME_LIMIT_EXCEEDED
from ldap3.utils.conv import escape_filter_chars

from shared.config.accounts import DirectorySettings
from shared.errors import ConfigurationError, DirectoryUnavailableError
from shared.network.tls import (
    UNTRUSTED_FINDING,
    create_ssl_context,
    describe_failure,
    find_verification_error,
    get_shared_ssl_context,
)

SEARCH_BATCH_SIZE: Final = 50
"""The number of employee numbers per search."""

_LOOPBACK_HOSTS: Final = ("localhost", "127.0.0.1", "::1")

_ACCOUNT_CONTROL: Final = "userAccountControl"
_ACCOUNT_DISABLED_FLAG: Final = 0x2

_INCOMPLETE: Final = {
    RESULT_REFERRAL: (
        "returned a referral to another server, which is not followed. Set 'url' and 'base' to the location of the "
        "user entries"
    ),
    RESULT_SIZE_LIMIT_EXCEEDED: (
        f"stopped the search at its size limit. Allow at least {2 * SEARCH_BATCH_SIZE} entries"
    ),
    RESULT_TIME_LIMIT_EXCEEDED: "stopped the search at its time limit. Index the attribute in 'search'",
}
"""Result codes for which ldap3 does not raise, even though the results may be incomplete."""


class LdapDirectory:
    """A trust's LDAP directory. ``password`` rereads the secret each time it is needed."""

    def __init__(self, settings: DirectorySettings, password: Callable[[], str]) -> None:
        """Raises ConfigurationError for an invalid URL, or a CA file without certificates."""
        self._settings = settings
        self._password = password
        address = urlsplit(settings.url)
        if address.scheme not in ("ldap", "ldaps") or not address.hostname:
            raise ConfigurationError("directory.url must be a URL such as ldaps://directory.example")
        self._secured = address.scheme == "ldaps"
        self._local = address.hostname in _LOOPBACK_HOSTS
        self._host, self._port = address.hostname, address.port
        _Tls(settings.ca_file)  # fail fast on an invalid CA file

    async def find_usernames(self, employee_numbers: Sequence[str]) -> dict[str, str]:
        """Return user names by employee number, omitting unknown or duplicated numbers.

        Raises DirectoryUnavailableError.
        """
        numbers = sorted({number for number in employee_numbers if number})
        return await asyncio.to_thread(self._search, numbers) if numbers else {}

    def _search(self, numbers: Sequence[str]) -> dict[str, str]:
        tls = _Tls(self._settings.ca_file)
        try:
            usernames: dict[str, set[str]] = {}
            with self._connect(tls) as connection:
                for first in range(0, len(numbers), SEARCH_BATCH_SIZE):
                    self._collect(connection, numbers[first : first + SEARCH_BATCH_SIZE], usernames)
        except (LDAPException, OSError) as error:
            # The library's error text may contain the search values.
            cause = tls.failure or error
            finding = UNTRUSTED_FINDING if find_verification_error(cause) else ""
            message = f"the directory did not respond ({describe_failure(cause)})"
            raise DirectoryUnavailableError(message, finding=finding) from None
        return {number: next(iter(names)) for number, names in usernames.items() if len(names) == 1}

    @contextmanager
    def _connect(self, tls: "_Tls") -> Iterator[ldap3.Connection]:
        settings = self._settings
        # Create a new Server each time, because ldap3 caches failed addresses and then fails without retrying or giving
        # a reason.
        server = ldap3.Server(
            self._host,
            port=self._port,
            use_ssl=self._secured,
            get_info=ldap3.NONE,
            connect_timeout=settings.timeout_seconds,
            tls=tls,
        )
        connection = ldap3.Connection(
            server,
            user=settings.bind or None,
            password=self._password() if settings.bind else None,
            receive_timeout=max(1, int(settings.timeout_seconds)),  # must be a whole number of seconds
            raise_exceptions=True,
            read_only=True,
            auto_referrals=False,  # referrals could send the password to any server, even without TLS
        )
        try:
            connection.open()
            if not self._secured and not self._local:
                connection.start_tls()
            connection.bind()
            _require_success(connection)
            yield connection
        finally:
            connection.unbind()
            if connection.socket is not None:  # ldap3 leaves it open if the server did not respond
                connection.socket.close()

    def _collect(self, connection: ldap3.Connection, numbers: Sequence[str], usernames: dict[str, set[str]]) -> None:
        attribute, search = self._settings.attribute, self._settings.search
        alternatives = "".join(f"({search}={escape_filter_chars(number)})" for number in numbers)
        query = f"(&(|{alternatives}){self._settings.filter or ''})"
        connection.search(self._settings.base, query, attributes=[attribute, search, _ACCOUNT_CONTROL])
        _require_success(connection)
        requested = {number.casefold(): number for number in numbers}
        for entry in connection.response or ():
            attributes = entry.get("attributes", {})
            if _is_disabled(attributes):
                continue
            names = _as_strings(attributes.get(attribute))
            for number in _as_strings(attributes.get(search)):
                if number.casefold() in requested and names:
                    usernames.setdefault(requested[number.casefold()], set()).add(names[0])


def _require_success(connection: ldap3.Connection) -> None:
    code = connection.result["result"]
    if code != RESULT_SUCCESS:
        problem = _INCOMPLETE.get(code, f"returned result code {code}")
        raise DirectoryUnavailableError(f"the directory {problem}", finding="directory-incomplete")


def _is_disabled(attributes: Mapping[str, Any]) -> bool:
    """Whether Active Directory has disabled an entry.

    It is tested here, not in the search: a server without the attribute evaluates both the usual filter and its
    negation as undefined, and would return no entries.
    """
    values = _as_strings(attributes.get(_ACCOUNT_CONTROL))
    return any(value.isdecimal() and int(value) & _ACCOUNT_DISABLED_FLAG for value in values)


class _Tls(ldap3.Tls):
    """Uses the standard library's TLS verification instead of ldap3's Python 3.4-era hostname check."""

    def __init__(self, ca_file: Path | None) -> None:
        super().__init__(validate=ssl.CERT_REQUIRED)
        self._ca_file = ca_file
        self.failure: ssl.SSLCertVerificationError | None = None
        """The original verification error, which ldap3 reduces to a string after trying several addresses."""
        self._context()

    def wrap_socket(self, connection: ldap3.Connection, do_handshake: bool = False) -> None:
        """Wrap the connection's socket in TLS. ``do_handshake`` is ignored because ldap3 always sets it."""
        try:
            connection.socket = self._context().wrap_socket(connection.socket, server_hostname=connection.server.host)
        except ssl.SSLCertVerificationError as error:
            self.failure = error
            raise

    def _context(self) -> ssl.SSLContext:
        """Reload the CA file, because certificates are replaced while services run."""
        return get_shared_ssl_context() if self._ca_file is None else create_ssl_context(self._ca_file)


def _as_strings(value: Any) -> list[str]:  # noqa: ANN401 - the type depends on the LDAP schema
    values = value if isinstance(value, list) else [value]
    return [str(item) for item in values if item not in (None, "")]
