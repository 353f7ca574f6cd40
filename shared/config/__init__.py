"""The schema of ``bridge.yaml``: the trusts that this bridge serves and their settings, a module per section."""

from shared.config.bridge import (
    WEEKDAYS,
    BridgeConfig,
    CompletionPolicy,
    FileCalendar,
    TrustConfig,
    Vpd,
    Weekday,
)
from shared.config.loading import load_config
from shared.config.mappings import MappingRow as Mapping
from shared.config.notifications import TimeOfDay
from shared.config.validation_errors import explain

__all__ = [
    "WEEKDAYS",
    "BridgeConfig",
    "CompletionPolicy",
    "FileCalendar",
    "Mapping",
    "TimeOfDay",
    "TrustConfig",
    "Vpd",
    "Weekday",
    "explain",
    "load_config",
]
