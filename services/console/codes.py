"""Looks up the meaning and advice of any of the bridge's codes."""

from typing import Final

from shared.codes import Code, CompletionCode, ConfirmationCode, LmsCode, MessageCode
from shared.esr.faults import FileCode, RecordCode

_KINDS: Final[tuple[type[Code], ...]] = (FileCode, RecordCode, LmsCode, MessageCode, ConfirmationCode, CompletionCode)
_CODES: Final = {code.value: code for kind in _KINDS for code in kind}


def code_meaning(code: str) -> str:
    """Return a code's meaning, or an empty string for an unknown code."""
    return _CODES[code].meaning if code in _CODES else ""


def code_advice(code: str) -> str:
    """Return the advice for a code, or an empty string for an unknown code."""
    return _CODES[code].advice if code in _CODES else ""
