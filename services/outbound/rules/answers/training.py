"""Words where training is, on its way to the LMS or to ESR."""

from datetime import date
from typing import Final, assert_never

from services.outbound.model.answers import Delays, LocatedCompletion, LocatedCopy
from services.outbound.model.holds import HoldKind
from services.outbound.rules.answers.phrases import (
    answer_declined,
    answer_held,
    answer_planned,
    answer_wait,
    build_answer,
)
from shared.common.clock import format_day
from shared.contracts.attention.answers import Answer, CompletionAction, CompletionStatus, Verdict
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.states import RESENDABLE_STATES, AccountState, CopyState
from shared.contracts.attention.states import CompletionState as State
from shared.contracts.completions.confirmation_codes.descriptions import describe_code

_WITHOUT_ACCOUNT: Final = (
    AccountState.NOT_DUE,
    AccountState.QUESTION,
    AccountState.DUPLICATE,
    AccountState.REFUSED,
    AccountState.LOST,
    AccountState.SUSPENDED,
)
_FINISHED: Final = (State.CONFIRMED, State.HELD_BY_ESR, State.WRITTEN, State.WITHDRAWN, State.ABANDONED)


def answer_copy(copy: LocatedCopy, sign_in: Answer, delays: Delays) -> Answer:
    """Return whether the LMS has some of ESR's training."""
    return _add_context(_describe_copy(copy, sign_in, delays), copy, "The LMS")


def _add_context(answer: Answer, record: LocatedCopy | LocatedCompletion, system: str) -> Answer:
    answer.about = record.title
    if record.is_correction and answer.state in ("waiting", "held", "declined", "refused"):
        answer.verdict = "yes"
        answer.text = f"{system} has it without its latest correction. {answer.text}"
    return answer


def _describe_copy(copy: LocatedCopy, sign_in: Answer, delays: Delays) -> Answer:  # noqa: C901, PLR0911, PLR0912 - one case for each state
    state = copy.state
    match state:
        case CopyState.DELIVERED:
            return build_answer("yes", state, "")
        case CopyState.WAITING if sign_in.state in _WITHOUT_ACCOUNT:
            text = f"It is not in the LMS because they have no open account. {sign_in.text}"
            return sign_in.model_copy(update={"verdict": "no", "state": "no_account", "text": text})
        case CopyState.WAITING:
            return answer_wait("It", "training", delays)
        case CopyState.FUTURE:
            return build_answer("not-yet", state, "It will be sent to the LMS when its day has come.")
        case CopyState.HELD:
            return answer_held(state, "Sending it to the LMS is on hold.", HoldKind.LMS_COMPLETIONS)
        case CopyState.DECLINED:
            return answer_declined(state, "Sending it to the LMS", copy.decided_by, HoldKind.LMS_COMPLETIONS)
        case CopyState.REFUSED:
            kind = IssueKind.LEARNING_REFUSED
            text = f"ESR has it, but the LMS refused it ({copy.code})."
            return build_answer("no", state, text, kind.get_advice(copy.code), kind, copy.code)
        case CopyState.LOST:
            text = "The LMS had it, but the last check did not find it there."
            return build_answer("no", state, text, task=IssueKind.DIFFERENCES)
        case CopyState.WITHDRAWAL_HELD:
            return answer_held(state, "Removing it from the LMS is on hold.", HoldKind.LMS_WITHDRAWALS, "yes")
        case CopyState.WITHDRAWING:
            return answer_wait("Its removal", "training", delays).model_copy(update={"verdict": "yes"})
        case CopyState.KEPT:
            return build_answer("yes", state, "The LMS still has it.", task=IssueKind.DIFFERENCES)
        case CopyState.WITHDRAWN:
            return build_answer("no", state, "")
        case _:
            assert_never(state)


def answer_completion(completion: LocatedCompletion, today: date) -> CompletionStatus:
    """Return whether ESR has a completion, and what an operator can do about it."""
    answer = _add_context(_describe(completion, today), completion, "ESR")
    if completion.reference and answer.page == IssueKind.COMPLETIONS.page:
        answer.page = f"completions/references/{completion.reference}"
    return CompletionStatus(**dict(answer), actions=_list_actions(completion))


def _list_actions(completion: LocatedCompletion) -> list[CompletionAction]:
    state = completion.state
    is_offered: dict[CompletionAction, bool] = {
        "resend": completion.is_unloaded and state in RESENDABLE_STATES and state is not State.RESENDING,
        "withdraw": completion.is_active,
        "restore": completion.is_barred,
        "settle": state not in _FINISHED and not completion.is_abandoned,
        "reopen": completion.is_abandoned,
    }
    return [action for action, is_possible in is_offered.items() if is_possible]


def _describe(completion: LocatedCompletion, today: date) -> Answer:  # noqa: C901, PLR0911, PLR0912 - one case for each state
    state, code = completion.state, completion.code
    subject = "It" if completion.is_active else "Its withdrawal"
    who = completion.decided_by or "an operator"
    day = format_day(completion.look_on) if completion.look_on and completion.look_on > today else ""
    when = f"on {day}" if day else "in the next file"
    match state:
        case State.CONFIRMED:
            return build_answer("yes", state, "ESR has confirmed it.", code=code)
        case State.HELD_BY_ESR:
            return build_answer("yes", state, "ESR has this training, or newer, from another source.")
        case State.WAITING:
            proviso = "" if completion.is_approved else ", unless it needs approval"
            return build_answer("not-yet", state, f"It will be sent to ESR {when}{proviso}.")
        case State.PLANNED:
            return answer_planned("It")
        case State.HELD:
            return answer_held(state, "Sending it to ESR is on hold.", HoldKind.ESR_COMPLETIONS)
        case State.DECLINED:
            return answer_declined(state, "Sending it to ESR", who, HoldKind.ESR_COMPLETIONS)
        case State.WITHHELD:
            return _answer_code(completion, "It is not sent to ESR", None)
        case State.WRITTEN:
            return build_answer("not-yet", state, f"{subject} is in a file that has not reached ESR yet.")
        case State.SENT:
            return build_answer("not-yet", state, f"{subject} was sent to ESR, which has not confirmed it yet.")
        case State.OVERDUE:
            next_step = f"It will be sent again {f'on {day}' if day else 'if no confirmation comes'}."
            text = f"{subject} was sent to ESR, and the confirmation is overdue."
            return build_answer("not-yet", state, text, next_step, IssueKind.ANSWERS_OVERDUE)
        case State.RESENDING:
            return build_answer("not-yet", state, f"{subject} will be sent to ESR again {when}.")
        case State.UNANSWERED:
            return _answer_code(completion, f"{subject} is not confirmed", IssueKind.COMPLETIONS)
        case State.REJECTED:
            return _answer_code(completion, f"ESR rejected {subject.lower()}", IssueKind.COMPLETIONS)
        case State.UNSENDABLE:
            text = f"{subject} cannot be sent to ESR because of its column {completion.fault_column or 'values'}"
            return _answer_code(completion, text, IssueKind.COMPLETIONS)
        case State.OUTRANKED:
            text = "ESR declined it, because it has a record that is dated in the future."
            return build_answer("no", state, text, "Correct that record in ESR.", IssueKind.OUTCOME_MISSED, code)
        case State.WORKLIST:
            text = f"Only ESR's administrator can {'enter' if completion.is_active else 'remove'} it: {_explain(code)}."
            verdict: Verdict = "no" if completion.is_active else "yes"
            return build_answer(verdict, state, text, "It is on the worklist.", IssueKind.ESR_WORKLIST, code)
        case State.EXPIRED:
            return build_answer("no", state, f"ESR rejected it, and it has expired since: {_explain(code)}.", code=code)
        case State.ABANDONED:
            next_step = "Nothing more is sent unless it is reopened, or changes in the LMS."
            return build_answer("no", state, f"It was abandoned by {who}.", next_step)
        case State.WITHDRAWAL_HELD:
            return answer_held(state, "Removing it from ESR is on hold.", HoldKind.ESR_WITHDRAWALS, "yes")
        case State.WITHDRAWING:
            return build_answer("yes", state, _describe_withdrawal(completion), "The next cut-off removes it from ESR.")
        case State.WITHDRAWN:
            return build_answer("no", state, f"{_describe_withdrawal(completion)} ESR does not have it.")
        case _:
            assert_never(state)


def _describe_withdrawal(completion: LocatedCompletion) -> str:
    if completion.is_barred:
        return f"It was withdrawn by {completion.decided_by or 'an operator'}."
    return "It was removed, corrected or recalled after the LMS reported it."


def _explain(code: str) -> str:
    return f"{describe_code(code)['meaning']} ({code})" if code else "ESR's interface cannot make this change"


def _answer_code(completion: LocatedCompletion, opening: str, task: IssueKind | None) -> Answer:
    code = completion.code
    description = describe_code(code)
    next_step = description["advice"]
    if completion.state is State.REJECTED:
        next_step += f" {description.get('next', '')}"
    return build_answer("no", completion.state, f"{opening}: {_explain(code)}.", next_step.rstrip(), task, code)
