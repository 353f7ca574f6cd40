"""The result type of an LMS site's preflight checks."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Finding:
    """A site problem that would lose or corrupt data, with a stable code and an actionable message."""

    code: str
    sentence: str
