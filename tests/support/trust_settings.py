"""Builds the settings of the tests' trusts, which have the newest defaults unless they name another version.

A trust without the key would have the oldest, which no new trust gets.
"""

import yaml

from shared.config import BridgeConfig, TrustConfig
from shared.config.defaults import VERSIONS

NEWEST_VERSION = VERSIONS[-1]
NEWEST_DEFAULTS = {"defaults": NEWEST_VERSION}


def build_trust_config(section=(), /, **settings):
    return TrustConfig.model_validate(NEWEST_DEFAULTS | dict(section) | settings)


def build_bridge_config(settings):
    return BridgeConfig.model_validate(_add_defaults(settings))


def format_settings(settings):
    """Return the text of a ``bridge.yaml``."""
    return yaml.dump(_add_defaults(settings), Dumper=yaml.CSafeDumper, sort_keys=False)


def _add_defaults(settings):
    return settings | {"trusts": [NEWEST_DEFAULTS | trust for trust in settings["trusts"]]}
