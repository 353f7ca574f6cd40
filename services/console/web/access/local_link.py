"""One-time sign-in links for the console of a folder. They cannot be enabled from ``bridge.yaml``."""

import secrets
from collections.abc import Callable, Iterable

from services.console.web.access.rights import ALL_ROLES, Caller


class SignInLinks:
    """Signs in the user who started the console. Only the latest link works, and only once."""

    def __init__(self, who: str, announce: Callable[[str], None]) -> None:
        """Set up one user's links. ``announce`` shows the path of each new link in their terminal."""
        self._who = who
        self._announce = announce
        self._code = secrets.token_urlsafe(32)

    @property
    def path(self) -> str:
        """The path of the current link."""
        return f"/sign-in?code={self._code}"

    def redeem(self, code: str, vpds: Iterable[str]) -> Caller | None:
        """Return the user if the code is current, and replace the link for the next sign-in.

        The user has every role, because they can already read the folder and run any command on it.
        """
        if not secrets.compare_digest(code.encode(), self._code.encode()):
            return None
        self._code = secrets.token_urlsafe(32)
        self._announce(self.path)
        return Caller(self._who, self._who, dict.fromkeys(vpds, frozenset(ALL_ROLES)))
