"""A trust's directory of user names. Few trusts have one, so the LDAP client is imported on first use."""

from collections.abc import Sequence
from typing import Protocol

from shared.config import TrustConfig
from shared.config.secret_file import create_secret_reader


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
    from services.outbound.lms.ldap_directory import LdapDirectory  # noqa: PLC0415

    password = create_secret_reader(trust.vpd, settings.password_file)
    password()
    return LdapDirectory(settings, password)
