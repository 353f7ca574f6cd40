"""The characters that act on a terminal, or reorder the text around them, instead of being shown."""

import re
from typing import Final

CONTROLS: Final = r"\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069"
"""For a character class: C0, DEL, C1, and the bidirectional embeddings, overrides and isolates."""

_CONTROL: Final = re.compile(f"[{CONTROLS}]")
_CONTROL_IN_TEXT: Final = re.compile(rf"[{CONTROLS}](?<![\n\t])(?<!\r(?=\n))")


def clean_value(value: str) -> str:
    """Return a value with a space for each control character."""
    return value if value.isprintable() else _CONTROL.sub(" ", value).strip()


def clean_text(text: str) -> str:
    """Return text with a space for each control character except tabs and line breaks."""
    return _CONTROL_IN_TEXT.sub(" ", text)
