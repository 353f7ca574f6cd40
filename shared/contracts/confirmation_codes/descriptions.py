"""Describes completion codes for operators: the meaning, the advice and what the bridge does next. No I/O here.

``confirmations`` returns them from its API and ``console`` shows them; docs/confirmations.md lists ESR's.
"""

from itertools import chain
from typing import Final

from shared.codes import Code, CompletionCode, ConfirmationCode
from shared.contracts.confirmation_codes.remedies import Remedy, get_remedy
from shared.esr.faults import FileCode, RecordCode

NEXT_STEPS: Final[dict[Remedy, str]] = {
    "person": "sent again by itself, marked as a resend, when ESR sends something new about the person",
    "content": "sent again by itself when the completion or its mapping changes",
    "day": "sent again by itself on the day of the achievement",
    "file": "sent in another file when an operator says so",
    "settled": "nothing more is sent",
    "operator": "waits for an operator",
}
"""The bridge's next step after a rejection, by remedy."""

_THEN_RESEND: Final = "then have the file's records sent again (`esrbridge completions resend`)."
_CORRECT_VALUE: Final = "Correct the value in the LMS, in the mapping or, if it is about the person, in ESR"

OUTBOUND_ADVICE: Final[dict[str, str]] = {
    "F000": "Look at the refused records of the file; each has its own code.",
    "F001": f"Compare the profile's names of completion files with what ESR expects; {_THEN_RESEND}",
    "F002": f"Compare the profile's header with what ESR expects; {_THEN_RESEND}",
    "F003": f"Find out who renames files on their way to ESR; {_THEN_RESEND}",
    "F004": f"Compare the trust's VPD and its connection with what ESR has set up; {_THEN_RESEND}",
    "F005": f"The file was cut short on its way, or `trailer_count` of the profile is not ESR's; {_THEN_RESEND}",
    "F006": (
        f"A file before it did not reach ESR: `esrbridge completions files` shows one without an answer; {_THEN_RESEND}"
    ),
    "F007": "Nothing to do: the file came twice, and its first answer counts.",
    "F008": (
        f"A file before it has not reached ESR, or another interface writes files for this trust too; {_THEN_RESEND}"
    ),
    "F009": f"Ask ESR which version it takes, and set it in the profile; {_THEN_RESEND}",
    "F010": f"Compare the profile's columns of completion records with what ESR expects; {_THEN_RESEND}",
    "R101": f"{_CORRECT_VALUE}: a field that ESR needs is empty.",
    "R102": f"{_CORRECT_VALUE}: it is too long for ESR.",
    "R103": f"{_CORRECT_VALUE}: ESR does not accept it as a date.",
    "R104": "Compare the value with ESR's list. ESR also answers this for a reference that it has already loaded with "
    "other content.",
    "R105": "Compare the profile's record types with what ESR expects.",
    "R106": f"{_CORRECT_VALUE}: it holds a character that ESR's files cannot carry.",
    "R107": f"{_CORRECT_VALUE}: it does not have the form that ESR expects.",
    "R108": "Compare the profile's columns of completion records with the built-in profile: one is missing.",
}
"""Advice for codes that mean something different for files we send than for files we receive."""

_CODES: Final[dict[str, Code]] = {
    str(code): code for code in chain(RecordCode, FileCode, ConfirmationCode, CompletionCode)
}


def describe_code(code: str) -> dict[str, str]:
    """Return a code's meaning and advice and, for ESR's codes, the bridge's next step."""
    known = _CODES.get(code)
    description = {
        "code": code,
        "meaning": known.meaning if known else "a code that this release does not know",
        "advice": OUTBOUND_ADVICE.get(code)
        or (known.advice if known else "Ask ESR what it means, then decide for these items."),
    }
    if isinstance(known, ConfirmationCode | CompletionCode):
        return description
    return description | {"remedy": get_remedy(code), "next": NEXT_STEPS[get_remedy(code)]}
