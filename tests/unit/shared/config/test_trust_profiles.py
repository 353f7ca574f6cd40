"""Trust profiles: each is loaded once and must fit its trust."""

import pytest

from shared.config import BridgeConfig
from shared.config.trust_profiles import load_profiles
from shared.errors import ConfigurationError


def test_trusts_that_name_the_same_profile_share_it() -> None:
    trusts = BridgeConfig.model_validate(
        {"trusts": [{"vpd": "901"}, {"vpd": "902"}, {"vpd": "903", "profile": "esr-go-gdw"}]}
    ).trusts
    profiles = load_profiles(trusts)
    assert profiles["901"] is profiles["902"]
    assert profiles["901"] is not profiles["903"]
    assert [profiles[vpd].name for vpd in ("901", "903")] == ["esr-cstf", "esr-go-gdw"]


def test_a_shared_profile_has_to_fit_every_trust_that_names_it() -> None:
    trusts = BridgeConfig.model_validate({"trusts": [{"vpd": "901"}, {"vpd": "1234"}]}).trusts
    with pytest.raises(ConfigurationError, match="trust 1234"):
        load_profiles(trusts)
