"""What the answers about accounts and training have in common."""

from services.outbound.model.answers import Delays
from services.outbound.model.holds import HoldKind
from shared.contracts.attention.answers import Answer, Verdict
from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.issues import IssueKind


def build_answer(
    verdict: Verdict, state: str, text: str, next_step: str = "", task: IssueKind | None = None, code: str = ""
) -> Answer:
    """Return an answer that leads to the page and the owner of a kind of task, if one is given."""
    page = task.page if task else ""
    owner = task.get_owner(code) if task else None
    return Answer(verdict=verdict, state=state, code=code, text=text, next=next_step, page=page, owner=owner)


def answer_held(state: str, text: str, kind: HoldKind, verdict: Verdict = "not-yet") -> Answer:
    """Return the answer for a change that is on hold."""
    answer = build_answer(verdict, state, text, "Someone must approve or reject that.", IssueKind(kind))
    return answer.model_copy(update={"page": kind.page})


def answer_declined(state: str, change: str, who: str, kind: HoldKind, verdict: Verdict = "no") -> Answer:
    """Return the answer for a change that was rejected in its hold."""
    text = f"{change} was rejected by {who or 'an operator'}."
    record = "their leaving date in ESR" if kind is HoldKind.SUSPENSIONS else "the record where it was entered"
    next_step = f"Correct {record}, or approve it after all."
    owner = IssueKind.REJECTION_UNCORRECTED.get_owner(kind)
    return Answer(verdict=verdict, state=state, code="", text=text, next=next_step, page=kind.page, owner=owner)


def answer_planned(subject: str) -> Answer:
    """Return the answer for a write that waits for a stage of the go-live plan. ``subject`` begins the sentence."""
    answer = build_answer("not-yet", "planned", f"{subject} is waiting for the trust's go-live plan to be applied.")
    return answer.model_copy(update={"page": "plan", "owner": Owner.LEARNING})


def answer_wait(subject: str, stage: str, delays: Delays) -> Answer:
    """Say why something that is due has not been written to the LMS."""
    if stage in delays.closed_stages:
        return answer_planned(subject)
    if delays.lms_error:
        text = f"{subject} is waiting because the connection to the LMS is not working ({delays.lms_error})."
        return build_answer("not-yet", "lms_down", text, "", IssueKind.LMS_WAITS, delays.lms_error)
    return build_answer("not-yet", "waiting", f"{subject} is waiting to be sent to the LMS.")


def make_sentence(clause: str) -> str:
    """Return a clause with a capital and a full stop."""
    return f"{clause[:1].upper()}{clause[1:].rstrip('.')}."
