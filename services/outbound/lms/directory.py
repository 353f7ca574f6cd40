"""A trust's directory, in which user names are looked up."""

from collections.abc import Sequence
from typing import Protocol

from services.outbound.lms.drivers import open_checked_secret
from shared.config import TrustConfig


class Directory(Protocol):
    """Finds user names."""

    async def find_usernames(self, employee_numbers: Sequence[str]) -> dict[str, str]:
        """Return user names by employee number. Raises DirectoryUnavailableError."""
        ...


def make_directory(trust: TrustConfig) -> Directory | None:
    """Create a trust's LDAP directory client, or return None if it has none. Raises ConfigurationError."""
    settings = trust.accounts.directory
    if not settings.url:
        return None
    from services.outbound.lms.ldap_directory import LdapDirectory  # noqa: PLC0415 - few trusts have one

    return LdapDirectory(settings, open_checked_secret(trust.vpd, settings.password_file))
