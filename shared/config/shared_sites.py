"""Works out which trusts use the same LMS site."""

from typing import Final
from urllib.parse import urlsplit

from shared.config.bridge import BridgeConfig, TrustConfig

_DEFAULT_PORTS: Final = {"http": 80, "https": 443}


def identify_site(trust: TrustConfig) -> str:
    """Return the trust's LMS URL in a form that is equal for one site, or empty if it has none."""
    try:
        url = urlsplit(trust.lms.url.strip())
        port = url.port
    except ValueError:
        return trust.lms.url
    if not url.hostname:
        return trust.lms.url
    suffix = "" if port in (None, _DEFAULT_PORTS.get(url.scheme)) else f":{port}"
    folders = [folder for folder in url.path.split("/") if folder not in ("", ".")]
    return "/".join([url.hostname.rstrip(".") + suffix, *folders])


def list_site_partners(config: BridgeConfig, vpd: str) -> set[str]:
    """Return the trusts with which this one has a mutual ``shared-site`` or ``merger`` agreement."""
    return {
        *config.list_partners(vpd, "shared-site"),
        *config.list_partners(vpd, "merger", "old"),
        *config.list_partners(vpd, "merger", "new"),
    }


def list_same_site(config: BridgeConfig, trust: TrustConfig) -> set[str]:
    """Return the other trusts whose ``lms.url`` is this trust's site."""
    site = identify_site(trust)
    return {other.vpd for other in config.listed if site and other.vpd != trust.vpd and identify_site(other) == site}


def list_neighbours(config: BridgeConfig, trust: TrustConfig) -> frozenset[str]:
    """Return the other trusts whose accounts are expected in the exports of this trust's site."""
    return frozenset(list_same_site(config, trust) | list_site_partners(config, trust.vpd))
