"""Writes the changes that a file's differences suggest as the YAML of an extending profile."""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from shared.esr.differences.model import Difference, ProfileChange

_LIST_EDITS: Final = ("add", "change", "remove")
_PLAIN: Final = re.compile(r"[A-Za-z][\w (),/.-]*")


def suggest_profile(differences: Iterable[Difference], built_in: str) -> str:
    """Return a profile that extends ``built_in``, or an empty string if there is nothing to suggest.

    If ``built_in`` is empty, because the trust has its own profile, the result has only the changes.
    """
    changes = list(dict.fromkeys(change for difference in differences for change in difference.changes))
    if not changes:
        return ""
    first_line = f"extends: {built_in}" if built_in else "# Merge these changes into your profile."
    return "\n".join([first_line, *_format_level(changes, 0)]) + "\n"


def _format_level(changes: Sequence[ProfileChange], depth: int) -> Iterator[str]:
    """Format the YAML by hand, because a library would drop the comments."""
    indent = "  " * depth
    for key in dict.fromkeys(change.path[depth] for change in changes):
        group = [change for change in changes if change.path[depth] == key]
        if len(group[0].path) > depth + 1:
            yield f"{indent}{key}:"
            yield from _format_level(group, depth + 1)
        elif key in _LIST_EDITS:
            yield f"{indent}{key}:"
            yield from (f"{indent}  - {_format_value(change)}" for change in group)
        else:
            yield f"{indent}{key}: {_format_value(group[0])}"


def _format_value(change: ProfileChange) -> str:
    value = change.value if _PLAIN.fullmatch(change.value) else json.dumps(change.value)
    return f"{value}  # {change.comment}" if change.comment else value
