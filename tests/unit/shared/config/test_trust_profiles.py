"""Trust profiles: each is loaded once and must fit its trust."""

import pytest

from shared.config import BridgeConfig
from shared.config.trust_profiles import load_profiles, require_usable_profile
from shared.errors import ConfigurationError


def test_trusts_that_name_the_same_profile_share_it() -> None:
    trusts = BridgeConfig.model_validate(
        {"trusts": [{"vpd": "901"}, {"vpd": "902"}, {"vpd": "903", "profile": "esr-go-gdw"}]}
    ).trusts
    profiles = load_profiles(trusts)
    assert profiles["901"] is profiles["902"]
    assert profiles["901"] is not profiles["903"]
    assert [profiles[vpd].name for vpd in ("901", "903")] == ["esr-cstf", "esr-go-gdw"]


def test_a_profile_that_does_not_fit_its_trust_stops_only_that_trust() -> None:
    trusts = BridgeConfig.model_validate({"trusts": [{"vpd": "901"}, {"vpd": "1234"}]}).trusts
    assert {vpd: profile.is_usable for vpd, profile in load_profiles(trusts).items()} == {"901": True, "1234": False}
    require_usable_profile(trusts)
    with pytest.raises(ConfigurationError, match="trust 1234"):
        require_usable_profile(trusts[1:])
