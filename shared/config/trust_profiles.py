"""Loads each trust's ESR file profile and checks that it fits the trust."""

from collections.abc import Iterable

from shared.config import TrustConfig
from shared.errors import ConfigurationError
from shared.esr.contract import check_vpd
from shared.esr.profile import Profile, load_profile


def load_profiles(trusts: Iterable[TrustConfig]) -> dict[str, Profile]:
    """Return the profiles keyed by VPD, loading each distinct profile only once.

    Raises ConfigurationError if a profile is invalid or does not match its trust.
    """
    profiles: dict[str, Profile] = {}
    loaded: dict[str, Profile] = {}
    for trust in trusts:
        profile = loaded.get(trust.profile) or load_profile(trust.profile)
        loaded[trust.profile] = profile
        try:
            check_vpd(profile, trust.vpd)
        except ConfigurationError as error:
            raise ConfigurationError(f"trust {trust.vpd}: {error.sentence}") from error
        profiles[trust.vpd] = profile
    return profiles
