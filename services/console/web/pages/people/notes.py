"""A sentence that explains something on the person page, and where it is put right. No I/O."""

from dataclasses import dataclass
from typing import Final

OPERATOR: Final = "an ESR Bridge operator"
LEARNING_TEAM: Final = "the learning team"


@dataclass(frozen=True, slots=True)
class Fix:
    """The page on which something is put right, and who to ask for a user who cannot open it."""

    path: tuple[str, ...]
    label: str
    ask: str = OPERATOR


@dataclass(frozen=True, slots=True)
class Note:
    """An explanation. ``cause`` names its kind."""

    cause: str
    sentence: str
    fix: Fix | None = None


MAPPINGS: Final = Fix(("mappings",), "View the mappings", LEARNING_TEAM)
LMS: Final = Fix(("lms",), "View the LMS connection")
PLAN: Final = Fix(("plan",), "View the go-live plan")
DUPLICATES: Final = Fix(("duplicates",), "Compare the records")
RECONCILIATION: Final = Fix(("reconciliation",), "View the differences")
FULL_FILE: Final = Fix(("full-file",), "Request a full file")


def append_code(meaning: str, code: str) -> str:
    """Return the end of a sentence that gives a code and its meaning, which may be empty."""
    is_acronym = meaning[:2].isalpha() and meaning[:2].isupper()
    text = meaning if is_acronym else meaning[:1].lower() + meaning[1:]
    return f": {text} ({code})" if text else f" ({code})"
