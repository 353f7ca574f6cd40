"""The configured channels and their recipients. No I/O here."""

import hashlib
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from shared.config import BridgeConfig, TrustConfig
from shared.config.console import EVERY_TRUST, ConsoleSettings
from shared.config.notifications import NotificationChannel

HOSTING: Final = EVERY_TRUST
"""Used in place of the VPD in the rows and issues of the hosting team's channels."""


@dataclass(frozen=True, slots=True)
class Channel:
    """One entry in a trust's ``notify`` list or in ``console.notify``."""

    vpd: str
    index: int
    settings: NotificationChannel

    @property
    def key(self) -> str:
        """The channel's database key, prefixed for the hosting team because a trust may use the same recipients."""
        return f"hosting-{self.settings.key}" if self.vpd == HOSTING else self.settings.key

    @property
    def name(self) -> str:
        """A label showing the channel's settings path and type."""
        section = "console.notify" if self.vpd == HOSTING else "notify"
        kind = "address_file"
        if self.settings.mail:
            kind = "mail"
        elif self.settings.webhook:
            kind = "webhook"
        return f"{section}.{self.index} ({kind})"

    @property
    def recipients(self) -> dict[str, str]:
        """The e-mail addresses by recipient key. Other channel types have one recipient with an empty address."""
        if not self.settings.mail:
            return {self.settings.key: ""}
        return {hashlib.sha256(address.lower().encode()).hexdigest()[:16]: address for address in self.settings.mail}


def list_trust_channels(trusts: Iterable[TrustConfig]) -> list[Channel]:
    """Return the channels of these trusts."""
    return [Channel(trust.vpd, index, settings) for trust in trusts for index, settings in enumerate(trust.notify)]


def list_hosting_channels(console: ConsoleSettings) -> list[Channel]:
    """Return the hosting team's channels."""
    return [Channel(HOSTING, index, settings) for index, settings in enumerate(console.notify)]


def list_channels(config: BridgeConfig) -> list[Channel]:
    """Return every channel."""
    return [*list_trust_channels(config.trusts), *list_hosting_channels(config.console)]
