"""What the routes share."""

from collections.abc import Callable

from fastapi import HTTPException

from shared.config import BridgeConfig, TrustConfig

TrustLookup = Callable[[str], TrustConfig]


def make_trust_lookup(config: BridgeConfig) -> TrustLookup:
    """Return a function that finds a trust's settings, or answers 404."""

    def get_trust(vpd: str) -> TrustConfig:
        if (trust := config.trust(vpd)) is None:
            raise HTTPException(404, "trust not found on this bridge")
        return trust

    return get_trust
