"""Words whether ESR or the LMS has some training, from what ``competency`` decided and ``outbound`` answers. No I/O."""

from collections.abc import Mapping
from typing import Final, NamedTuple, assert_never

from shared.contracts.attention.answers import Answer
from shared.contracts.attention.declaration import Owner
from shared.contracts.reporting.training_record import Destination


class Presence(NamedTuple):
    """The word for a table cell, and the reason if there is more to say."""

    word: str
    note: Answer | None = None


YES: Final = Presence("Yes")
NO: Final = Presence("No")

_WORDS: Final = {"no": "No", "not-yet": "Not yet", "unknown": "Not known"}
_WORDS_BY_STATE: Final = {"held": "On hold", "declined": "Rejected"} | dict.fromkeys(
    ("sent", "overdue", "unanswered"), "Sent"
)
_REMOVALS: Final = {"withdrawal_held": "Removal on hold", "withdrawing": "Being removed", "kept": "Not removed"}
_EVIDENCE: Final = {
    "unmapped": "ESR has it, but it is not mapped to a certification in the LMS.",
    "not_assigned": "It will count in the LMS once they are assigned to the certification there.",
    "window_open": "It is due for renewal, so adding it would reset their progress in the LMS.",
    "run_out": "It would expire at once in the LMS, so it was not added as a certification.",
}


def build_note(cause: str, text: str, page: str = "", owner: Owner | None = Owner.LEARNING) -> Answer:
    """Return a reason for something that is missing."""
    return Answer(verdict="no", state=cause, code="", text=text, next="", page=page, owner=owner if page else None)


def find_presence(  # noqa: C901, PLR0911, PLR0912 - one case for each state
    destination: Destination, known: Mapping[str, Mapping[str, Answer]], unseen: Answer, holder: str
) -> Presence:
    """Return whether a system has some training. Of merged records, only the ``holder``'s training goes to the LMS."""
    records = [record for record in destination.records if record[0] == holder] or destination.records
    answers = [known[person_id][key] for person_id, key in records if key in known.get(person_id, ())]
    # An answer that names a team says that something is stuck, whatever was decided.
    stuck = next((answer for answer in answers if answer.owner), None)
    state = destination.state
    match state:
        case "bound":
            current = [answer for answer in answers if answer.state != "withdrawn"] or answers or [unseen]
            return follow_answer(next((answer for answer in current if answer.verdict != "yes"), current[0]))
        case "evidence":
            page = "mappings" if destination.why == "unmapped" else ""
            reason = _EVIDENCE.get(destination.why)
            note = build_note(destination.why, reason, page) if reason else None
            is_delivered = any(answer.verdict == "yes" for answer in answers)
            return Presence("As evidence" if is_delivered else "No", stuck or note)
        case "copy" if answers and all(answer.state == "withdrawn" for answer in answers):
            return Presence("No", answers[0])
        case "copy" if stuck and stuck.state in _REMOVALS:
            return follow_answer(stuck)
        case "has" | "copy":
            return Presence("Yes", stuck)
        case "lacks":
            lacking = Presence("No", next((answer for answer in answers if answer.state == "withdrawn"), None))
            return next((follow_answer(answer) for answer in answers if answer.verdict == "yes"), lacking)
        case "other_date":
            return Presence("Other date")
        case "other_record":
            return Presence("Other record")
        case "not_staff":
            return Presence("No", build_note(state, "They are not in ESR, so their training is only in the LMS."))
        case "not_for_esr":
            return Presence("No", build_note(state, "The trust does not send this training to ESR.", "mappings"))
        case "unconfirmed":
            return Presence("No", build_note(state, "Its mapping waits to be confirmed.", "mappings"))
        case "changed_in_esr":
            text = "It was sent to ESR, but someone has since deleted or changed it there."
            return Presence("No", build_note(state, text, "reconciliation"))
        case _:
            assert_never(state)


def follow_answer(answer: Answer) -> Presence:
    """Return the word for an answer, with the answer itself unless all is well."""
    if answer.state in ("delivered", "confirmed", "held_by_esr"):
        return YES
    if answer.state in _REMOVALS:
        return Presence(_REMOVALS[answer.state], answer)
    if answer.verdict == "yes":
        return Presence("Yes", answer)
    return Presence(_WORDS_BY_STATE.get(answer.state, _WORDS[answer.verdict]), answer)
