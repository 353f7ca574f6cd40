"""Says whether ESR and the LMS have some training, and why not. No I/O."""

from dataclasses import dataclass
from typing import Final

from services.console.web.formatting import explain_completion_code
from services.console.web.pages.people import notes
from services.console.web.pages.people.login import Login, explain_wait
from services.console.web.pages.people.notes import Fix, Note
from shared.contracts.reporting.training_record import Deliveries, DeliveryStatus, RecordDecision, Training
from shared.events import ConflictCode


@dataclass(frozen=True, slots=True)
class Presence:
    """The word for a table cell, and the reason if it is not *Yes*."""

    word: str
    note: Note | None = None


YES: Final = Presence("Yes")
NO: Final = Presence("No")
_UNCONFIRMED: Final = Presence("No", Note("unconfirmed", "Its mapping waits to be confirmed.", notes.MAPPINGS))
_EVIDENCE: Final = "As evidence"

_EVIDENCE_NOTES: Final = {
    "unmapped": Note("unmapped", "ESR has it, but it is not mapped to a certification in the LMS.", notes.MAPPINGS),
    "not_assigned": Note("not_assigned", "It will count in the LMS once they are assigned to the certification there."),
    "window_open": Note("window_open", "It is due for renewal, so adding it would reset their progress in the LMS."),
    "run_out": Note("run_out", "It would expire at once in the LMS, so it was not added as a certification."),
}

_LOST_IN_LMS: Final = {
    "copy-missing": "It was sent to the LMS, but the last check did not find it there.",
    "copy-removed": "Someone removed it from the LMS, although ESR still has it.",
}


def find_in_lms(training: Training, deliveries: Deliveries, login: Login) -> Presence:
    """Return whether the LMS has the training."""
    live = [item for item in training.decisions if item.verdict not in ("removed", "withdrawn")]
    if training.state == "removed_in_lms":
        return NO
    for item in live:  # a check of the LMS overrules what it reported earlier
        status = _find_status(item, deliveries.to_lms)
        if status and status.difference in _LOST_IN_LMS:
            return Presence("No", Note("removed_from_lms", _LOST_IN_LMS[status.difference], notes.RECONCILIATION))
    if any((item.source == "lms" and not item.is_shared) or item.verdict == "mirror" for item in live):
        return YES
    if any(item.source == "esr" and item.why in ("newer_in_lms", "newer_in_esr", "kept_by_lms") for item in live):
        return Presence("Other date")
    # Of merged records, only the one that holds the account has its training delivered.
    holder = deliveries.account.person_id if deliveries.account else ""
    bound = [item for item in live if item.verdict in ("certification", "evidence")]
    bound = [item for item in bound if item.person_id == holder] or bound
    if not bound:
        return _UNCONFIRMED if any(item.why == "unconfirmed" for item in live) else NO
    results = [_follow_to_lms(item, deliveries, login) for item in bound]
    return next((result for result in results if result != YES), YES)


def _follow_to_lms(decision: RecordDecision, deliveries: Deliveries, login: Login) -> Presence:
    status = _find_status(decision, deliveries.to_lms)
    is_delivered = status is not None and status.state == "delivered"
    if decision.verdict == "evidence":
        return Presence(_EVIDENCE if is_delivered else "No", _EVIDENCE_NOTES.get(decision.why))
    if is_delivered:
        return YES
    has_open_account = deliveries.account and deliveries.account.exists and not deliveries.account.is_suspended
    if not has_open_account and login.note is not None:
        sentence = f"It is not in the LMS because they have no open account here. {login.note.sentence}"
        return Presence("No", Note("no_account", sentence, login.note.fix))
    if status is not None and status.code:
        return Presence("No", Note("lms_refused", f"ESR has it, but the LMS refused it ({status.code}).", notes.LMS))
    return Presence("Not yet", explain_wait("It", "training", deliveries))


def find_in_esr(training: Training, deliveries: Deliveries) -> Presence:
    """Return whether ESR has the training."""
    live = [item for item in training.decisions if item.verdict not in ("removed", "withdrawn")]
    if any(item.source == "esr" and not item.is_shared for item in live):
        return YES
    if training.state != "counts":
        return NO
    sent = next((item for item in live if item.verdict == "to_esr"), None)
    if sent:
        return _follow_to_esr(sent, deliveries)
    return _explain_unsent(live)


def _explain_unsent(live: list[RecordDecision]) -> Presence:
    verdicts = {item.verdict for item in live}
    if "held_by_esr" in verdicts:
        return YES if any(item.why in ("same", "told") for item in live) else Presence("Other date")
    if "not_staff" in verdicts:
        return Presence("No", Note("not_staff", "They are not in ESR, so their training is only in the LMS."))
    if any(item.is_shared or item.why == "other_record" for item in live):
        return Presence("Other record")
    return Presence("No", Note("not_for_esr", "The trust does not send this training to ESR.", notes.MAPPINGS))


def _follow_to_esr(decision: RecordDecision, deliveries: Deliveries) -> Presence:
    status = _find_status(decision, deliveries.to_esr)
    if decision.conflict == ConflictCode.CHANGED_IN_ESR:
        sentence = "It was sent to ESR, but someone has since deleted or changed it there."
        return Presence("No", Note("changed_in_esr", sentence, notes.RECONCILIATION))
    if status is None or (status.state in ("waiting", "written") and not status.code):
        if "completions" in deliveries.closed_stages:
            return Presence("Not yet", explain_wait("It", "completions", deliveries))
        return Presence(
            "Not yet", Note("esr_waiting", "It will be sent to ESR in the next file, unless it needs approval.")
        )
    if status.state in ("confirmed", "held_by_esr"):
        return YES
    return _explain_unconfirmed(status)


def _explain_unconfirmed(status: DeliveryStatus) -> Presence:
    path = ("completions", "references", status.reference) if status.reference else ("completions", "cases")
    fix = Fix(path, "View the completion")
    if status.state in ("sent", "overdue"):
        late = "and its confirmation is overdue" if status.state == "overdue" else "which has not confirmed it yet"
        return Presence("Not yet", Note("esr_unconfirmed", f"It was sent to ESR, {late}.", fix))
    meaning = notes.append_code(explain_completion_code(status.code)["meaning"], status.code) if status.code else ""
    if status.state == "rejected":
        return Presence("No", Note("esr_rejected", f"ESR rejected it{meaning}.", fix))
    return Presence("No", Note("esr_withheld", f"It is not being sent to ESR{meaning}.", fix))


def _find_status(decision: RecordDecision, statuses: list[DeliveryStatus]) -> DeliveryStatus | None:
    return next((item for item in statuses if (item.person_id, item.key) == (decision.person_id, decision.key)), None)
