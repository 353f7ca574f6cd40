"""Process settings from the environment, and the active ``bridge.yaml`` that all processes share via the database."""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from shared.settings.environment import Settings, Url, load_settings

__all__ = ["Settings", "Url", "load_settings"]


def __getattr__(name: str) -> object:
    # Imported on first use, because commands on a folder need this package but not pydantic-settings.
    if name in __all__:
        return getattr(import_module("shared.settings.environment"), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
