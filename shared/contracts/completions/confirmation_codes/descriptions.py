"""Describes completion codes for operators: the meaning, the advice and what the bridge does next. No I/O here.

``confirmations`` returns them from its API and ``console`` shows them; docs/reference/codes.md lists them.
"""

from itertools import chain
from typing import Final

from shared.codes import Code, CompletionCode, ConfirmationCode
from shared.contracts.completions.confirmation_codes.remedies import Remedy, get_remedy
from shared.esr.faults import FileCode, RecordCode

NEXT_STEPS: Final[dict[Remedy, str]] = {
    "person": "It is resent automatically when ESR sends an update for the person.",
    "content": "It is resent automatically when the completion or its mapping changes.",
    "day": "It is resent automatically on the date of the achievement.",
    "file": "It is sent again only when an operator asks.",
    "settled": "Nothing more is sent.",
    "operator": "An operator needs to decide what to do.",
}
"""The bridge's next step after a rejection, by remedy."""

_THEN_RESEND: Final = "Then resend the file's records (`esrbridge completions resend`)."
_RESEND_IF_REJECTED: Final = "If it is still rejected after that, resend the completion."
_CORRECT_VALUE: Final = (
    f"Correct the value in the LMS or the mapping, or in ESR if it is about the person. {_RESEND_IF_REJECTED}"
)
_ASK_ESR: Final = f"Ask ESR's service desk what it expects, and correct the profile. {_RESEND_IF_REJECTED}"
_CLASSIFY: Final = (
    "Read ESR's text, and classify it under `messages` in the profile (docs/reference/profiles.md), so that the "
    "bridge knows "
    "what to do next time. Fix the cause and resend these records (`esrbridge completions resend`), or abandon those "
    "that ESR should not have (`esrbridge completions settle`)."
)

OUTBOUND_ADVICE: Final[dict[str, str]] = {
    "F000": f"Ask ESR's service desk why it rejected the file. {_THEN_RESEND}",
    "F001": f"Check that the completion file names in the profile match what ESR expects. {_THEN_RESEND}",
    "F002": f"Check that the header in the profile matches what ESR expects. {_THEN_RESEND}",
    "F003": f"Find out what is renaming files on their way to ESR. {_THEN_RESEND}",
    "F004": f"Check that the trust's VPD and connection match the setup in ESR. {_THEN_RESEND}",
    "F005": (
        "Check whether the file arrived incomplete, or `trailer_count` in the profile does not match ESR. "
        f"{_THEN_RESEND}"
    ),
    "F006": (
        "An earlier file did not reach ESR. Run `esrbridge completions files` to find the unconfirmed one. "
        f"{_THEN_RESEND}"
    ),
    "F007": (
        "ESR received the file twice, and its first confirmation applies. If it sent none, resend the file's records "
        "(`esrbridge completions resend`)."
    ),
    "F008": (
        "Check whether an earlier file did not reach ESR, or another interface also sends files for this trust. "
        f"{_THEN_RESEND}"
    ),
    "F009": f"Ask ESR which version it accepts, and set that in the profile. {_THEN_RESEND}",
    "F010": f"Check that the completion record columns in the profile match what ESR expects. {_THEN_RESEND}",
    "R101": (
        f"A field that ESR needs is empty. {_CORRECT_VALUE} If an applicant has no employee number yet, the "
        "completion is sent once ESR gives them one."
    ),
    "R102": f"A value is too long for ESR. {_CORRECT_VALUE}",
    "R103": f"ESR did not accept a date. {_CORRECT_VALUE}",
    "R104": (
        f"A value is not in ESR's list. {_CORRECT_VALUE} ESR also uses this code for a reference that it has already "
        "loaded with different content. In that case, have its record corrected by hand, and abandon the completion."
    ),
    "R105": f"Check that the record types in the profile match what ESR expects. {_RESEND_IF_REJECTED}",
    "R106": f"A value contains a character that is not allowed in ESR files. {_CORRECT_VALUE}",
    "R107": f"A value is not in the format that ESR expects. {_CORRECT_VALUE}",
    "R108": (
        "A completion record column is missing from the profile. Compare it with the built-in profile. "
        f"{_RESEND_IF_REJECTED}"
    ),
    "X200": _CLASSIFY,
}
"""Advice for codes that mean something different for files we send than for files we receive."""

_CODES: Final[dict[str, Code]] = {
    str(code): code for code in chain(RecordCode, FileCode, ConfirmationCode, CompletionCode)
}

CLASSIFIED_CODES: Final = frozenset(_CODES) - {RecordCode.X200}


def is_classified(code: str) -> bool:
    """Whether a code says why ESR rejected a record. Otherwise only ESR's text does."""
    return code in CLASSIFIED_CODES


def describe_code(code: str) -> dict[str, str]:
    """Return a code's meaning and advice and, for ESR's codes, the bridge's next step."""
    known = _CODES.get(code)
    description = {
        "code": code,
        "meaning": known.meaning if known else "the bridge does not recognise the code",
        "advice": OUTBOUND_ADVICE.get(code) or _get_default_advice(known),
    }
    if isinstance(known, ConfirmationCode | CompletionCode):
        return description
    return description | {"remedy": get_remedy(code), "next": NEXT_STEPS[get_remedy(code)]}


def _get_default_advice(known: Code | None) -> str:
    if known is None:
        return f"Ask ESR what the code means. {_CLASSIFY}"
    is_about_format = known.startswith(("F", "R"))  # its own advice is for the files that the bridge receives
    return _ASK_ESR if is_about_format else known.advice
