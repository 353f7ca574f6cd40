"""Says whether a person can sign in to the LMS, and why not. No I/O."""

from dataclasses import dataclass
from typing import Final

from services.console.web.formatting import format_date
from services.console.web.pages.people import notes
from services.console.web.pages.people.notes import Fix, Note
from shared.contracts.reporting.training_record import Deliveries, LearnerAccount
from shared.contracts.staff.people import PersonProfile

_DIFFERENCES: Final = {
    "account-missing": "The last check of the LMS did not find their account.",
    "rehire-suspended": "Their account was suspended in the LMS after they were rehired.",
}

_WARNINGS: Final = {
    "A106": "They have not been told their user name. Give it to them; they can set a password on the sign-in page.",
    "A107": "Several people share their email address in ESR, so the LMS cannot email them a password.",
    "A108": "The trust's directory does not know their employee number, so their network login may not work.",
    "A104": "Their email address in ESR is not valid, so the LMS cannot email them a password.",
}
_NO_PASSWORD: Final = Note(
    "no_password",
    "They have no working email address, so they got no password. Add an address in ESR, or set a password in the LMS.",
)


@dataclass(frozen=True, slots=True)
class Login:
    """Whether a person can sign in; None if this trust cannot tell."""

    is_possible: bool | None
    note: Note | None = None


def explain_login(person: PersonProfile, deliveries: Deliveries, match_key: str) -> Login:
    """Return whether the person can sign in. ``match_key`` names them on the page for matching accounts."""
    account = deliveries.account
    if account is not None and account.other_trust:
        sentence = f"They use the account that trust {account.other_trust} manages on the shared LMS site."
        return Login(None, Note("other_trust", sentence))
    if account is None or not account.exists:
        return Login(False, _explain_absence(person, deliveries, match_key))
    if account.is_suspended:
        return Login(False, _explain_suspension(person, account, deliveries))
    for code in account.differences:
        if code in _DIFFERENCES:
            return Login(False, Note("difference", _DIFFERENCES[code], notes.RECONCILIATION))
    if "A105" in account.warnings:
        return Login(False, _NO_PASSWORD)
    return Login(True, _find_caveat(account))


def explain_wait(subject: str, stage: str, deliveries: Deliveries) -> Note:
    """Say why something that is due has not been written to the LMS. ``subject`` begins the sentence."""
    if stage in deliveries.closed_stages:
        return Note("plan", f"{subject} is waiting for the trust's go-live plan to be applied.", notes.PLAN)
    if deliveries.lms_error:
        sentence = f"{subject} is waiting because the connection to the LMS is not working ({deliveries.lms_error})."
        return Note("lms_down", sentence, notes.LMS)
    return Note("waiting", f"{subject} is waiting to be sent to the LMS.", notes.LMS)


def _explain_state(person: PersonProfile) -> Note | None:
    if person.is_future_dated:
        return Note("future", f"Their account is created on their first day, {format_date(person.starts_on)}.")
    if person.state == "leaver":
        left = f"left on {format_date(person.leaves_on)}" if person.leaves_on else "have left"
        return Note("leaver", f"ESR shows that they {left}.")
    if person.state == "out_of_scope":
        return Note("out_of_scope", "ESR shows no job or offer that the trust gives an LMS account for.")
    if person.state == "unknown":
        return Note("unknown", "ESR has not sent a current personal record for them.", notes.FULL_FILE)
    return None


def _explain_absence(person: PersonProfile, deliveries: Deliveries, match_key: str) -> Note:
    account = deliveries.account
    if note := _explain_state(person):
        return note
    if account is not None and account.needs_match:
        fix = Fix(("matches", match_key), "Choose the account", notes.LEARNING_TEAM)
        return Note("match", "They may already have an LMS account, and someone needs to decide if it is theirs.", fix)
    if account is not None and account.may_be_duplicate:
        sentence = "Their account is on hold because another ESR record may be the same person."
        return Note("duplicate", sentence, notes.DUPLICATES)
    if account is not None and account.refused:
        return Note("refused", f"The LMS refused to create their account ({account.refused}).", notes.LMS)
    return explain_wait("Their new account", "accounts", deliveries)


def _explain_suspension(person: PersonProfile, account: LearnerAccount, deliveries: Deliveries) -> Note:
    if note := _explain_state(person):
        return Note(note.cause, f"Their account is suspended. {note.sentence}", note.fix)
    if account.refused:
        return Note("refused", f"The LMS refused to reactivate their account ({account.refused}).", notes.LMS)
    if account.is_waiting:
        return explain_wait("The reactivation of their account", "accounts", deliveries)
    return Note("suspended", "Their account is suspended, and an LMS administrator needs to reactivate it.")


def _find_caveat(account: LearnerAccount) -> Note | None:
    if account.refused:
        return Note("refused", f"The LMS refused the latest change to their account ({account.refused}).", notes.LMS)
    code = next((code for code in account.warnings if code in _WARNINGS), "")
    if code:
        return Note("warning", _WARNINGS[code])
    if account.closes_on:
        return Note("closing", "Their account is due to be suspended because they are leaving or have left.")
    return None
