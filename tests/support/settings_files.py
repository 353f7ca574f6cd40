"""Changing a settings file under a running service."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml


def write_settings(folder: Path, *trusts: Mapping[str, Any], **other_settings: Any) -> None:
    """Replace ``bridge.yaml`` atomically, as an editor does."""
    new = folder / "bridge.yaml.new"
    new.write_text(yaml.safe_dump({"trusts": list(trusts)} | other_settings))
    new.replace(folder / "bridge.yaml")
