"""Loads the administrator's database URL and the service passwords for ``esrbridge admin migrate``."""

from collections.abc import Mapping
from typing import Final

from esrbridge.settings.variables import get_secrets_folder, read_variable
from shared.db.releases import SERVICES
from shared.db.rights.roles import PREFIX_VARIABLE, Roles
from shared.errors import ConfigurationError

ADMINISTRATORS_URL: Final = "ESRBRIDGE_ADMIN_DATABASE_URL"


def service_passwords(environment: Mapping[str, str]) -> tuple[str, dict[str, str]]:
    """Return the administrator's database URL and each service's password.

    Each value is read from its environment variable, falling back to a file with the lower-case variable name in
    ESRBRIDGE_SECRETS_DIR (default ``/run/secrets``). Raises ConfigurationError listing all missing values.
    """
    folder = get_secrets_folder(environment)
    url = read_variable(environment, ADMINISTRATORS_URL)
    passwords = {service: read_variable(environment, f"ESRBRIDGE_{service.upper()}_PASSWORD") for service in SERVICES}
    missing = [f"ESRBRIDGE_{name.upper()}_PASSWORD" for name, password in passwords.items() if not password]
    if not url:
        missing.insert(0, ADMINISTRATORS_URL)
    if missing:
        raise ConfigurationError(f"not set in the environment or in {folder}: {', '.join(missing)}")
    return url, passwords


def administrators_url(environment: Mapping[str, str]) -> str:
    """Read the administrator's database URL from the environment or the secrets folder.

    Raises ConfigurationError if it is not set.
    """
    folder = get_secrets_folder(environment)
    url = read_variable(environment, ADMINISTRATORS_URL)
    if not url:
        raise ConfigurationError(f"not set in the environment or in {folder}: {ADMINISTRATORS_URL}")
    return url


def read_roles(environment: Mapping[str, str]) -> Roles | None:
    """Return the roles for ESRBRIDGE_ROLE_PREFIX, read from the environment or the secrets folder.

    Returns None if it is not set. Raises ConfigurationError if it is invalid.
    """
    prefix = read_variable(environment, PREFIX_VARIABLE).strip()
    return Roles(prefix) if prefix else None
