"""The kinds of difference between the LMS and its desired state. No I/O."""

import hashlib
from dataclasses import dataclass
from enum import StrEnum
from typing import Final, Literal

Treatment = Literal["pending", "repair", "ask", "repair-later", "ask-later", "note"]
"""What a difference leads to.

pending: the sync passes will write it. repair: it is repaired, subject to the guard. ask: an operator decides. The
``later`` forms apply only if a later check still finds it. note: it is only recorded.
"""

_PURGE_ADVICE: Final = "If the purge was meant, accept it. Otherwise repair it, which writes the training again."


class DifferenceCode(StrEnum):
    """A kind of difference, with its treatment, meaning and the advice for one that needs attention."""

    treatment: Treatment
    meaning: str
    advice: str

    def __new__(
        cls, value: str, treatment: Treatment = "note", meaning: str = "", advice: str = ""
    ) -> "DifferenceCode":
        """Create a member from its parts. Lookup uses the value alone."""
        member = str.__new__(cls, value)
        member._value_ = value
        member.treatment = treatment
        member.meaning = meaning
        member.advice = advice
        return member

    ACCOUNT_PENDING = ("account-pending", "pending", "a change to the account has not been written yet")
    COPY_PENDING = ("copy-pending", "pending", "training from ESR has not been written yet")
    ACCOUNT_MISSING = ("account-missing", "repair", "the account is not in the LMS")
    ACCOUNT_UNNEEDED = ("account-unneeded", "note", "a suspended account is not in the LMS, and is not needed")
    IDNUMBER_CHANGED = ("idnumber-changed", "repair", "the account's ID number was changed in the LMS")
    ACCOUNT_OPEN = ("account-open", "repair", "the account is active, but should be suspended")
    ACCOUNT_CHANGED = ("account-changed", "repair", "fields that come from ESR were changed in the LMS")
    REHIRE_SUSPENDED = (
        "rehire-suspended",
        "ask",
        "the account was reactivated on rehire and is suspended again",
        "If a restore suspended it, repair it. If an administrator did, accept it.",
    )
    COPY_MISSING = ("copy-missing", "repair", "training from ESR is not in the LMS")
    COPY_REMOVED = (
        "copy-removed",
        "ask",
        "someone removed training from the LMS that ESR still has",
        "If ESR is wrong, correct it there. Otherwise repair it, which writes the training again.",
    )
    COPY_PURGED = (
        "copy-purged",
        "ask",
        "the person's data was purged in the LMS, including training that ESR still has",
        _PURGE_ADVICE,
    )
    COPY_REDATED = (
        "copy-redated",
        "ask",
        "someone changed the date of training in the LMS that came from ESR",
        "If ESR is wrong, correct it there. Otherwise repair it, which restores ESR's date.",
    )
    COPY_RETIRED = ("copy-retired", "repair", "training that ESR corrected or removed is in the LMS again")
    COPY_LEFT_OVER = (
        "copy-left-over",
        "ask",
        "someone changed the date of training in the LMS that ESR has since corrected or removed",
        "If the LMS is right, enter the training in ESR. Otherwise repair it, which withdraws the record.",
    )
    COPY_KEPT = (
        "copy-kept",
        "ask",
        "ESR removed training or ended it early, but the LMS still has it",
        "Remove it from the LMS, or repair it to have it withdrawn. If it is right, enter it in ESR again.",
    )
    COPY_NOT_WITHDRAWN = (
        "copy-not-withdrawn",
        "ask",
        "ESR corrected or removed training, but the old record could not be withdrawn from the LMS",
        "Remove the record from the LMS by hand.",
    )
    COPY_GONE = ("copy-gone", "note", "training that ESR corrected or removed is no longer in the LMS")
    ECHOED_TO_ESR = (
        "echoed-to-esr",
        "ask",
        "an earlier release may have sent training back to ESR that came from there",
        (
            "It looks like the bridge's own copy of an ESR record that was corrected later. If so, remove it in the "
            "LMS; ESR then gets a withdrawal."
        ),
    )
    COMPLETION_MISSING = ("completion-missing", "repair", "the LMS has lost one of its own completions")
    COMPLETION_PURGED = (
        "completion-purged",
        "ask",
        "the person's data was purged in the LMS, including a completion that still counts",
        _PURGE_ADVICE,
    )
    COMPLETION_RESTORED = ("completion-restored", "repair", "a restore brought back a completion that was removed")
    COMPLETION_BACK = ("completion-back", "repair-later", "a completion that was removed is in the LMS again")
    COMPLETION_REMOVED = (
        "completion-removed",
        "ask-later",
        "someone removed a completion from the LMS, but it still counts in ESR",
        "Check that the bridge reads the LMS's completions. If the removal was a mistake, repair it.",
    )


@dataclass(frozen=True, slots=True)
class Change:
    """One difference in a person's account or training.

    ``reference`` is a certification's idnumber, an evidence item's reference, or the names of changed fields.
    """

    person_id: str
    code: DifferenceCode
    kind: Literal["account", "certification", "evidence"] = "account"
    reference: str = ""
    completed_on: str = ""
    expires_on: str = ""
    lms_completed_on: str = ""
    """The day that a person gave the record in the LMS."""
    source_person_id: str = ""
    """With ``source_key``, the delivery concerned. The person differs from ``person_id`` for a duplicate record."""
    source_key: str = ""
    lms_id: str = ""
    """The LMS's key for an account under another idnumber that is, or may be, the person's."""
    is_suspended: bool = False

    @property
    def subject(self) -> tuple[str, ...]:
        """The account or training record concerned."""
        if self.kind == "account":
            return (self.person_id,)
        return (self.person_id, self.kind, self.reference, self.completed_on)

    @property
    def id(self) -> str:
        """A key that is the same in every check that finds this difference."""
        return _digest(self.person_id, self.code, self.reference, self.completed_on, self.source_key)

    @property
    def facts(self) -> str:
        """A digest of the remaining details. A decision about the difference holds only while they are the same."""
        return _digest(self.expires_on, self.lms_completed_on, self.lms_id, str(self.is_suspended))


def _digest(*parts: str) -> str:
    return hashlib.blake2b("\n".join(parts).encode(), digest_size=8).hexdigest()
