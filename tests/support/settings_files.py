"""Changing a settings file under a running service."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tests.support.trust_settings import format_settings


def write_settings(folder: Path, *trusts: Mapping[str, Any], **other_settings: Any) -> None:
    """Replace ``bridge.yaml`` atomically, as an editor does."""
    new = folder / "bridge.yaml.new"
    new.write_text(format_settings({"trusts": list(trusts)} | other_settings))
    new.replace(folder / "bridge.yaml")
