"""Moves into ``all_trusts`` the two settings that releases up to 0.6 had at the top level of ``bridge.yaml``."""

from typing import Any, Final

from shared.config.all_trusts import ALL_TRUSTS
from shared.config.bridge import TrustConfig
from shared.config.keys import flatten, with_value, without_value
from shared.formats.parsing.yaml_reader import LineMap

_NEW_KEYS: Final = {"framework": ("framework",), "extra_holidays": ("calendar", "extra_holidays")}


def convert_top_level(written: dict[str, Any], lines: LineMap) -> tuple[dict[str, Any], LineMap]:
    """Return the file's content and lines. A setting that is in both places stays, and is reported as unknown."""
    top_level = written
    for name, key in _NEW_KEYS.items():
        section = top_level.get(ALL_TRUSTS) or {}
        if name not in top_level or not isinstance(section, dict):
            continue
        if flatten(TrustConfig, section).keys().isdisjoint({key, key[:1]}):
            moved = with_value(section, key, top_level[name])
            top_level = without_value(top_level, (name,)) | {ALL_TRUSTS: moved}
            lines = lines.move((name,), (ALL_TRUSTS, *key))
    return top_level, lines
