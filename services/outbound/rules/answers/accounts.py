"""Words whether a person can sign in, and what else the last judgement found."""

from collections.abc import Sequence
from datetime import date
from typing import Final, assert_never

from services.outbound.model.answers import AccountFacts, Delays
from services.outbound.model.holds import HoldKind
from services.outbound.model.outcomes import Miss
from services.outbound.rules.answers.phrases import (
    answer_declined,
    answer_held,
    answer_wait,
    build_answer,
    make_sentence,
)
from shared.common.clock import format_day
from shared.contracts.attention.answers import Answer, MissNote, Verdict
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import ON_ITS_WAY, MissReason, Outcome, describe_miss
from shared.contracts.attention.states import AccountState
from shared.events import Person

_WARNINGS: Final = {
    "A106": "They have not been told their user name. Give it to them; they can set a password on the sign-in page.",
    "A108": "The trust's directory does not know their employee number, so their network login may not work.",
}
_ADDRESS_FAULTS: Final = {
    "A107": "Several people share their e-mail address in ESR",
    "A104": "Their e-mail address in ESR is not valid",
}
_TOLD_BY_STATE: Final = (
    IssueKind.COMPLETIONS,
    IssueKind.ESR_COMPLETIONS,
    IssueKind.LMS_COMPLETIONS,
    IssueKind.REJECTION_UNCORRECTED,
)
_TOLD_BY_SIGN_IN: Final = (
    MissReason.NO_ACCOUNT,
    MissReason.SUSPENDED,
    MissReason.CANNOT_SIGN_IN,
    MissReason.STILL_OPEN,
)


def answer_sign_in(state: AccountState, facts: AccountFacts, delays: Delays, rejected_by: str) -> Answer:  # noqa: C901, PLR0911, PLR0912 - one case for each state
    """Return the answer for an account's state. ``rejected_by`` is who rejected its suspension."""
    row, obstacles = facts.row, facts.obstacles
    match state:
        case AccountState.OPEN:
            return _answer_open(facts)
        case AccountState.UNVERIFIED:
            return build_answer(
                "unknown", state, "The bridge has sent their account, and has not seen it in the LMS yet."
            )
        case AccountState.OTHER_TRUST:
            text = f"They use the account that trust {row.holder.partition('-')[0]} manages on the shared LMS site."
            return build_answer("unknown", state, text)
        case AccountState.CLOSING:
            return build_answer("yes", state, f"{_describe_absence(row.person)} Their account is due to be suspended.")
        case AccountState.SUSPENSION_HELD:
            text = f"{_describe_absence(row.person)} The suspension of their account is on hold."
            return answer_held(state, text, HoldKind.SUSPENSIONS, "yes")
        case AccountState.SUSPENSION_DECLINED:
            change = f"{_describe_absence(row.person)} Suspending their account"
            return answer_declined(state, change, rejected_by, HoldKind.SUSPENSIONS, "yes")
        case AccountState.NOT_DUE:
            opening = "Their account is suspended. " if row.seen else ""
            task = IssueKind.FULL_FILE_NEEDED if row.person.state == "unknown" else None
            return build_answer("no", state, opening + _describe_absence(row.person), task=task)
        case AccountState.QUESTION:
            verdict: Verdict = "unknown" if any(miss.is_doubtful for miss in facts.misses) else "no"
            text = "They may already have an LMS account."
            return build_answer(verdict, state, text, "Someone must decide whether it is theirs.", IssueKind.MATCHES)
        case AccountState.DUPLICATE:
            text = "They have no account because another ESR record may be the same person."
            return build_answer("no", state, text, "Someone must compare the records.", IssueKind.DUPLICATES)
        case AccountState.REFUSED:
            kind, code = IssueKind.ACCOUNTS_REFUSED, obstacles.refused
            text = f"The LMS refused to {'reactivate' if row.seen else 'create'} their account ({code})."
            return build_answer("no", state, text, kind.get_advice(code), kind, code)
        case AccountState.WAITING:
            subject = "The reactivation of their account" if row.seen else "Their new account"
            return answer_wait(subject, "accounts", delays)
        case AccountState.LOST:
            text = "The last check of the LMS did not find their account."
            # As in the outcome, a leaver's account may be open under another ID number.
            return build_answer("unknown" if row.closes_on else "no", state, text, task=IssueKind.DIFFERENCES)
        case AccountState.SUSPENDED:
            return build_answer("no", state, "Their account is suspended.", "An LMS administrator can reactivate it.")
        case AccountState.NO_LOGIN_METHOD:
            return build_answer("no", state, "Their account has no login method.", "An LMS administrator can set one.")
        case AccountState.NO_PASSWORD:
            faults = (text for code, text in _ADDRESS_FAULTS.items() if code in obstacles.warnings)
            text = f"{next(faults, 'They have no working e-mail address of their own')}, so they got no password."
            return build_answer("no", state, text, "Enter their own address in ESR, or set a password in the LMS.")
        case _:
            assert_never(state)


def _answer_open(facts: AccountFacts) -> Answer:
    state, code = AccountState.OPEN, facts.obstacles.refused
    if code:
        text = f"The LMS refused the latest change to their account ({code})."
        return build_answer("yes", state, text, "", IssueKind.ACCOUNTS_REFUSED, code)
    notes = [text for warning, text in _WARNINGS.items() if warning in facts.obstacles.warnings]
    if facts.row.closes_on:
        notes.append(f"Their account will be suspended on {format_day(facts.row.closes_on)}.")
    return build_answer("yes", state, " ".join(notes))


def _describe_absence(person: Person) -> str:
    """Say why someone is not to have an open account."""
    if person.state == "leaver":
        last_day = person.termination_date
        return (
            f"ESR shows that they {f'left on {format_day(date.fromisoformat(last_day))}' if last_day else 'have left'}."
        )
    if person.state == "unknown":
        return "ESR has not sent a current personal record for them."
    if person.state == "applicant":
        return "They were not hired by the time that their offer lapsed."
    return "ESR shows no job or offer that the trust gives an LMS account for."


def note_misses(misses: Sequence[Miss]) -> list[MissNote]:
    """Return the misses of which no other answer tells. Those are always current, while a miss may be minutes old."""
    untold = [miss for miss in misses if miss.reason not in _TOLD_BY_SIGN_IN and miss.cause not in _TOLD_BY_STATE]
    return [_note_miss(miss) for miss in untold]


def _note_miss(miss: Miss) -> MissNote:
    text = f"The last check found that this person {describe_miss(miss.reason, miss.cause, miss.detail)}."
    if miss.cause == ON_ITS_WAY:
        answer = build_answer("not-yet", miss.reason, text, "It is on its way through ESR.")
    elif miss.cause:
        kind = IssueKind(miss.cause)
        answer = build_answer("no", miss.reason, f"{text} {make_sentence(kind.meaning)}", task=kind)
    else:
        answer = build_answer("no", miss.reason, text, miss.reason.advice, IssueKind.OUTCOME_MISSED)
    is_about_esr = miss.outcome is Outcome.LMS_TRAINING_REACHES_ESR
    return MissNote(certification=miss.subject, reason=miss.reason, is_about_esr=is_about_esr, answer=answer)
