"""Builds the settings of the tests' trusts, which are in today's format and live unless they say otherwise."""

import yaml

from shared.config import BridgeConfig, TrustConfig
from shared.config.bridge import FORMAT
from shared.config.defaults import VERSIONS

NEWEST_VERSION = VERSIONS[-1]
LIVE = {"format": FORMAT, "mode": "live"}


def build_trust_config(section=(), /, **settings):
    return TrustConfig.model_validate(LIVE | dict(section) | settings)


def build_bridge_config(settings):
    return BridgeConfig.model_validate(_make_live(settings))


def format_settings(settings):
    """Return the text of a ``bridge.yaml``."""
    return yaml.dump(_make_live(settings), Dumper=yaml.CSafeDumper, sort_keys=False)


def _make_live(settings):
    return settings | {"trusts": [LIVE | trust for trust in settings["trusts"]]}
