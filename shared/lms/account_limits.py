"""Limits on account values that satisfy both Moodle 4.3 and Totara. Lengths come from Moodle's schema."""

import re
import secrets
from collections.abc import Mapping
from typing import Final

MAX_FIELD_LENGTHS: Final[Mapping[str, int]] = {
    "idnumber": 255,
    "username": 100,
    "first_name": 100,
    "last_name": 100,
    "middle_names": 255,
    "email": 100,
}

PROTECTED_USERNAMES: Final = frozenset({"admin", "guest"})
"""Usernames of the site's built-in accounts."""

_ATOM = r"[A-Za-z0-9!#$%&'*+/=?^_`{|}~-]+"
_LABEL = r"[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?"
_EMAIL = re.compile(rf"{_ATOM}(?:\.{_ATOM})*@{_LABEL}(?:\.{_LABEL})+")


def is_email(text: str) -> bool:
    """Whether Moodle accepts an address: ASCII, a domain with a dot, at most 64 characters before the ``@``."""
    return _EMAIL.fullmatch(text) is not None and len(text.partition("@")[0]) <= 64


def make_unknown_password() -> str:
    """Return a password that nobody is told, with every kind of character that a site's policy may require."""
    return f"{secrets.token_urlsafe(24)}aA1!"
