"""Local accounts for a demo on the user's own machine. They cannot be enabled from ``bridge.yaml``."""

import secrets
from dataclasses import dataclass, field
from typing import Final

from services.console.web.access.rights import ALL_ROLES, Caller, create_caller
from shared.config import BridgeConfig
from shared.config.console import RoleName

ACCOUNTS: Final[dict[str, tuple[RoleName, ...]]] = {
    "operator": ("operator",),
    "approver": ("approver",),
    "learning-manager": ("learning manager",),
    "auditor": ("auditor",),
    "viewer": ("viewer",),
    "help-desk": ("help desk",),
    "manager": ("manager",),
    "everything": ALL_ROLES,
}
"""One account for each role that has pages, valid for every trust in the demo."""


@dataclass(frozen=True, slots=True)
class DemoAccounts:
    """Fictional users who share one password, generated at each start."""

    config: BridgeConfig
    password: str = field(default_factory=lambda: secrets.token_urlsafe(9))

    def authenticate(self, account: str, password: str) -> Caller | None:
        """Return the user for these credentials, or None."""
        password_matches = secrets.compare_digest(password.encode(), self.password.encode())
        roles = ACCOUNTS.get(account)
        if roles is None or not password_matches:
            return None
        vpds = [trust.vpd for trust in self.config.trusts]
        # The account `manager` has the organisations of every manager's grant in bridge.yaml.
        organisations = create_caller(account, account, self.config.console.grants, vpds).organisations
        return Caller(f"demo:{account}", account, dict.fromkeys(vpds, frozenset(roles)), organisations)
