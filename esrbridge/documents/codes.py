"""Every code there is, in one list: for advice beside a failure, and for ``docs/codes.md``."""

from typing import Final

from services.competency.renewal.renewal_warnings import RenewalCode
from shared import errors
from shared.accounting import REASONS
from shared.codes import AccountCode, Code, CompletionCode, ConfirmationCode, LmsCode, MessageCode
from shared.config.mappings import MappingCode
from shared.errors import BridgeError
from shared.esr.faults import FileCode, RecordCode

_KINDS: Final[tuple[tuple[str, type[Code]], ...]] = (
    ("Files from ESR", FileCode),
    ("Records from and to ESR", RecordCode),
    ("Completions from the LMS", LmsCode),
    ("Completions that are not with ESR", CompletionCode),
    ("Answers of ESR to completion files", ConfirmationCode),
    ("Warnings about accounts", AccountCode),
    ("Messages", MessageCode),
    ("Checks of mappings", MappingCode),
    ("Warnings of dates and renewals", RenewalCode),
)


def advice(code: str) -> str:
    """Return the advice for a code; empty for an unknown code."""
    return next((item.advice for _, kind in _KINDS for item in kind if item == code), "")


def as_markdown() -> str:
    """Return ``docs/codes.md``."""
    lines = ["# Codes", "", "Made by `esrbridge codes`. The text of a failure never holds a value from a record.", ""]
    for title, kind in _KINDS:
        lines += [f"## {title}", "", "| Code | Meaning | What to do |", "|---|---|---|"]
        lines += [f"| {item.value} | {item.meaning} | {item.advice} |" for item in kind]
        lines.append("")
    lines += ["## Fates of lines", "", "| Fate | Meaning |", "|---|---|"]
    lines += [f"| {fate.name.lower()} | {reason} |" for fate, reason in REASONS.items()]
    lines += ["", "## Errors of the program", "", "| Code | Passes by itself | Meaning |", "|---|---|---|"]
    lines += [f"| {item.code} | {'yes' if item.retryable else 'no'} | {_first_sentences(item)} |" for item in _errors()]
    return "\n".join(lines) + "\n"


def _errors() -> list[type[BridgeError]]:
    error_types = [item for item in vars(errors).values() if isinstance(item, type) and issubclass(item, BridgeError)]
    return sorted(error_types, key=lambda item: item.code)


def _first_sentences(kind: type[BridgeError]) -> str:
    return " ".join((kind.__doc__ or "").split("\n\n")[0].split())
