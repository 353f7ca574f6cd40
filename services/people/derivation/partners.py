"""The trusts with which a trust shares people. No I/O."""

from typing import Final

import msgspec

from shared.config import BridgeConfig


class Partners(msgspec.Struct, frozen=True, omit_defaults=True):
    """The VPDs of the trusts that have a mutual agreement with one trust, by their part in it."""

    shared_site: tuple[str, ...] = ()
    employers: tuple[str, ...] = ()
    hosts: tuple[str, ...] = ()

    @property
    def vpds(self) -> set[str]:
        """All partners."""
        return {*self.shared_site, *self.employers, *self.hosts}

    def allows(self, vpd: str, purpose: str, *, is_host: bool) -> bool:
        """Return whether an agreement covers a link to the trust ``vpd``. ``is_host`` is this trust's side."""
        if purpose == "shared-site":
            return vpd in self.shared_site
        return vpd in (self.employers if is_host else self.hosts)


NO_PARTNERS: Final = Partners()


def read_partners(config: BridgeConfig, vpd: str) -> Partners:
    """Return a trust's partners according to the settings."""
    return Partners(
        tuple(config.list_partners(vpd, "shared-site")),
        tuple(config.list_partners(vpd, "placements", "host")),
        tuple(config.list_partners(vpd, "placements", "employer")),
    )


def find_connected_trusts(config: BridgeConfig, vpds: set[str]) -> set[str]:
    """Return these trusts, their partners, the partners of those, and so on."""
    connected, pending = set(vpds), list(vpds)
    while pending:
        partners = read_partners(config, pending.pop()).vpds - connected
        connected |= partners
        pending += partners
    return connected
