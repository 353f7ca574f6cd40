"""Events published by ``confirmations``: ESR's responses to completions."""

from shared.events.outbound import Change
from shared.events.terms import Event


class CompletionAnswer(Event, frozen=True, kw_only=True):
    """ESR's confirmation of one item. The one with the highest ``revision`` applies."""

    reference: str
    person_id: str
    key: str
    code: str = ""
    warning: bool = False
    sent_file: str = ""
    position: int = 0
    change: Change = "new"
    revision: int = 0
    file_number: int = 0
    """The place of ``sent_file`` in the order sent. 0 if the file has no number."""


class CompletionConfirmed(CompletionAnswer, frozen=True, kw_only=True):
    """ESR loaded or withdrew the item. ``esr_record_id`` is its competency element ID, if ESR gave one."""

    esr_record_id: str = ""
    competence_id: str = ""
    """This field and the two dates repeat the item as it was sent."""
    achieved_on: str = ""
    expires_on: str = ""


class CompletionRejected(CompletionAnswer, frozen=True, kw_only=True):
    """ESR did not load the item. ``code`` gives the reason."""


class ConfirmationOverdue(Event, frozen=True, kw_only=True):
    """ESR has not confirmed an item by the agreed time. It stays open, and a late confirmation still closes it."""

    reference: str
    person_id: str
    key: str
    sent_file: str
    position: int
    change: Change = "new"
    sent_at: str
    due_at: str
    """ISO timestamp by which the confirmation was due."""
    file_number: int = 0
    """The place of ``sent_file`` in the order sent. 0 if the file has no number."""


class CompletionFileAnswered(Event, frozen=True, kw_only=True):
    """ESR reported the status of a whole completion file."""

    sent_file: str
    status: str
    """ESR's status: ``SUCCESS``, ``PARTIAL``, ``FAIL`` or ``DUPLICATE``."""
    code: str = ""


class ConfirmationUnmatched(Event, frozen=True, kw_only=True):
    """An ESR confirmation matches nothing sent, or contradicts an earlier one. ``cause`` names its file."""

    line: int
    reason: str
    """A code of ``docs/reference/codes.md``."""
    reference: str = ""
    sent_file: str = ""
    position: int = 0
