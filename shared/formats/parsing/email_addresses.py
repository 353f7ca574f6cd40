"""Distinguishes e-mail addresses from the placeholders that people enter instead."""

import re
from typing import Final

_ADDRESS: Final = re.compile(r"[^@\s]+@[^@\s]+")


def is_email_address(text: str) -> bool:
    """Return whether a text has the form of an e-mail address, unlike ``none``, ``n/a`` or ``-``."""
    return _ADDRESS.fullmatch(text.strip()) is not None
