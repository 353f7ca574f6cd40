"""The kinds of code, for the advice that commands show with a failure."""

from typing import Final

from services.competency.training.renewal.renewal_warnings import RenewalCode
from shared.codes import AccountCode, Code, CompletionCode, ConfirmationCode, LmsCode, MessageCode
from shared.config.mappings import MappingCode
from shared.config.requirements import RequirementCode
from shared.esr.faults import FileCode, RecordCode

CODE_KINDS: Final[tuple[tuple[str, type[Code]], ...]] = (
    ("Files from ESR", FileCode),
    ("Records from and to ESR", RecordCode),
    ("Completions from the LMS", LmsCode),
    ("Completions not recorded in ESR", CompletionCode),
    ("ESR confirmations of completion files", ConfirmationCode),
    ("Account warnings", AccountCode),
    ("Messages", MessageCode),
    ("Mapping checks", MappingCode),
    ("Requirement checks", RequirementCode),
    ("Date and renewal warnings", RenewalCode),
)
"""Each kind, with its heading in ``docs/reference/codes.md``."""


def advice(code: str) -> str:
    """Return the advice for a code; empty for an unknown code."""
    return next((item.advice for _, kind in CODE_KINDS for item in kind if item == code), "")
