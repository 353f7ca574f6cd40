"""Builds the settings of the tests' trusts, which are in today's format and live unless they say otherwise."""

import yaml

from shared.config import BridgeConfig, TrustConfig
from shared.config.bridge import FORMAT

LIVE = {"format": FORMAT, "mode": "live", "retention": {"keep_leavers": True}}


def build_trust_config(section=(), /, **settings):
    return TrustConfig.model_validate(LIVE | dict(section) | settings)


def build_bridge_config(settings):
    return BridgeConfig.model_validate(_make_live(settings))


def format_settings(settings):
    """Return the text of a ``bridge.yaml``."""
    return yaml.dump(_make_live(settings), Dumper=yaml.CSafeDumper, sort_keys=False)


def _make_live(settings):
    """A trust with ``defaults`` stands for a file of an earlier release."""
    return settings | {"trusts": [trust if "defaults" in trust else LIVE | trust for trust in settings["trusts"]]}
