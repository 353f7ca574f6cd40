"""Decides the next step for a completion. Everything sent to ESR follows from this."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Final

from services.outbound.model.completions import (
    BUILT_IN_INTERFACE,
    NO_KNOWLEDGE,
    CompletionCase,
    DesiredCompletion,
    EsrInterface,
    EsrKnowledge,
    NextStep,
    PersonSummary,
)
from services.outbound.model.esr_holdings import EsrFeed
from services.outbound.model.esr_records import CompletionContent
from services.outbound.model.esr_state import (
    NEWER_HELD,
    SAME_HELD,
    CompletionItem,
    accept_repeats,
    are_distinct_records,
    count_unconfirmed_sends,
    has_own_record,
    loaded_references,
    possibly_loaded,
    possibly_removed,
)
from services.outbound.rules.to_esr.esr_limits import LimitedEsrPlan
from shared.config import CompletionPolicy
from shared.contracts.completions.confirmation_codes.remedies import get_remedy

LEAVER_STATES: Final = ("leaver", "out_of_scope")


def decide_next_step(
    desired: DesiredCompletion,
    items: Sequence[CompletionItem],
    person: PersonSummary | None,
    policy: CompletionPolicy,
    day: date,
    esr: EsrInterface = BUILT_IN_INTERFACE,
    known: EsrKnowledge = NO_KNOWLEDGE,
) -> NextStep:
    """Decide the next step, given all of a completion's items in the order they were sent.

    ``person`` is None until ESR has sent the person. At most one item is ever unconfirmed: it is awaited or resent
    before anything else is sent.
    """
    items = accept_repeats(items)
    if _was_entered_by_hand(desired, items):
        return NextStep("held_by_esr", code="O103")
    if esr.tracks_references:
        return _decide(desired, items, person, policy, day, esr, None)
    items = _accept_echoes(desired, items, known.feed)
    plan = LimitedEsrPlan(desired, items, esr, known, day)
    step = _decide(desired, items, person, policy, day, esr, plan)
    tasks = () if desired.abandoned else plan.list_tasks()
    if step.change or count_unconfirmed_sends(items):  # the answer may show that ESR has overwritten the record
        tasks = tuple(task for task in tasks if task in known.tasks)
    return replace(step, tasks=tasks, amendments=plan.amendments, overwritten=plan.list_overwritten())


def decide_case(case: CompletionCase, policy: CompletionPolicy, day: date, esr: EsrInterface) -> NextStep:
    """Decide the next step of a stored completion."""
    return decide_next_step(case.desired, case.items, case.person_summary, policy, day, esr, case.known)


def _was_entered_by_hand(desired: DesiredCompletion, items: Sequence[CompletionItem]) -> bool:
    """Whether ESR has the training although it rejected every attempt to send it."""
    is_rejected = [item.state == "rejected" and item.code not in (SAME_HELD, NEWER_HELD) for item in items]
    return desired.is_active and desired.held_by_esr and bool(items) and all(is_rejected)


def _accept_echoes(desired: DesiredCompletion, items: Sequence[CompletionItem], feed: EsrFeed) -> list[CompletionItem]:
    """Let ESR's feed stand in for the overdue answer about a record that has to change, so that no resend is needed."""
    accepted = []
    for item in items:
        is_wanted = item is items[-1] and desired.is_active and item.content.achievement == desired.content.achievement
        is_overdue = item.is_open and item.is_load and item.overdue_since is not None
        accepted.append(
            replace(item, state="confirmed") if is_overdue and not is_wanted and feed.list_echoes(item) else item
        )
    return accepted


def _decide(
    desired: DesiredCompletion,
    items: Sequence[CompletionItem],
    person: PersonSummary | None,
    policy: CompletionPolicy,
    day: date,
    esr: EsrInterface,
    plan: LimitedEsrPlan | None,
) -> NextStep:
    send_count = count_unconfirmed_sends(items)
    if send_count:
        step = _step_for_unconfirmed(desired, items[-1], send_count, policy, day, esr)
    else:
        step = plan.choose_step() if plan else _step_towards_desired(desired, items)
        if not plan and _has_newer_gone(desired, items):
            step = step if step.change else NextStep("waiting", "new", content=desired.content)
        elif step.change and items and _is_refused(items[-1], esr) and _repeats_item(step, items[-1]):
            step = replace(_step_for_refused(desired, items[-1], person, day), context=step.context)
        if desired.abandoned and (step.change or step.waits_for):
            return NextStep("settled", code="O202")
        is_first_half = plan and desired.is_active and step.change == "withdrawal"
        if is_first_half and person and (code := _withholding_code(person, policy)):  # the right one could not follow
            return NextStep("withheld", code=code, waits_for="person")
    if step.change == "new" and desired.is_outdated_history and not _is_known_to_esr(desired, items):
        return NextStep("withheld", code="O106")
    return _apply_policy(step, desired, items, person, policy, day) if step.change else step


def is_awaiting_confirmation(desired: DesiredCompletion, items: Sequence[CompletionItem]) -> bool:
    """Whether only the lack of a confirmation, and no operator, could cause the completion to be sent."""
    return bool(count_unconfirmed_sends(items)) and not desired.resend_requested


def _is_known_to_esr(desired: DesiredCompletion, items: Sequence[CompletionItem]) -> bool:
    """Whether the completion was sent and neither refused nor withdrawn since, or ESR has it from another source."""
    if not items:
        return desired.held_by_esr
    for item in reversed(items):
        if not item.is_load:
            return False
        if item.state != "rejected":
            return True
    return False


def _has_newer_gone(desired: DesiredCompletion, items: Sequence[CompletionItem]) -> bool:
    """Whether ESR did not load the completion because of a newer record, which it no longer holds."""
    if not (desired.is_active and items and items[-1].code == NEWER_HELD):
        return False
    return sum(item.code == NEWER_HELD for item in items) <= desired.newer_removed


def _step_for_unconfirmed(
    desired: DesiredCompletion,
    last: CompletionItem,
    send_count: int,
    policy: CompletionPolicy,
    day: date,
    esr: EsrInterface,
) -> NextStep:
    if desired.resend_requested:
        return NextStep.repeat(last)
    if desired.abandoned:
        return NextStep("settled", code="O202")
    if last.overdue_since is None:
        return NextStep("written" if last.state == "written" else "sent", waits_for="answer")
    if not esr.abilities.detects_repeats:
        return NextStep("overdue", code="O204", waits_for="operator")
    if not policy.resend_after_days or send_count > policy.resends:
        return NextStep("overdue", code="O201", waits_for="operator")
    resend_on = last.overdue_since + timedelta(days=policy.resend_after_days)
    return NextStep.repeat(last) if day >= resend_on else NextStep("overdue", waits_for="answer", look_on=resend_on)


def _step_towards_desired(desired: DesiredCompletion, items: Sequence[CompletionItem]) -> NextStep:
    """Return the step that brings ESR to the desired state, whether or not it has been tried before."""
    held = loaded_references(items)
    possibly_held = possibly_loaded(items)
    in_esr = {key: item.content for key, item in possibly_held.items() if key not in held} | held
    if not desired.is_active:
        return _withdrawal_step(next(iter(in_esr)), in_esr) if in_esr else NextStep("withdrawn")
    maybe_removed = possibly_removed(items)
    matching = [
        key for key in in_esr if key not in maybe_removed and in_esr[key].achievement == desired.content.achievement
    ]
    others = [key for key in in_esr if key not in matching[-1:]]
    if matching and matching[-1] in held:
        own = has_own_record(matching[-1], items)
        duplicates = [
            key
            for key in others
            if own
            or in_esr[key].achievement != desired.content.achievement
            or are_distinct_records(key, matching[-1], items)
        ]
        return (
            _withdrawal_step(duplicates[0], in_esr)
            if duplicates
            else NextStep("confirmed", code=_last_warning_code(items))
        )
    if matching:
        return NextStep.repeat(possibly_held[matching[-1]])
    if others:
        return NextStep("waiting", "correction", content=desired.content, replaces=_newest_reference(others, items))
    resolved = [item for item in items if not item.is_open]
    if resolved and _is_already_held(resolved[-1], desired.content):
        return NextStep("confirmed", code=resolved[-1].code)
    return NextStep("waiting", "new", content=desired.content)


def _newest_reference(references: Sequence[str], items: Sequence[CompletionItem]) -> str:
    return next(item.reference for item in reversed(items) if item.reference in references)


def _withdrawal_step(reference: str, in_esr: Mapping[str, CompletionContent]) -> NextStep:
    return NextStep("waiting", "withdrawal", content=in_esr[reference], reference=reference)


def _last_warning_code(items: Sequence[CompletionItem]) -> str:
    return next((item.code for item in reversed(items) if item.is_load and item.state == "confirmed"), "")


def _is_already_held(last: CompletionItem, content: CompletionContent) -> bool:
    """Whether ESR confirmed that it already holds the achievement, in a record that is not ours."""
    return last.is_load and last.state == "confirmed" and last.content.achievement == content.achievement


def _is_refused(item: CompletionItem, esr: EsrInterface) -> bool:
    """Whether ESR rejected the item. ``LimitedEsrPlan`` knows by itself when another record is no longer in the way."""
    is_planned_for = not esr.tracks_references and item.is_load and item.code in (SAME_HELD, NEWER_HELD)
    return item.state == "rejected" and not is_planned_for


def _repeats_item(step: NextStep, last: CompletionItem) -> bool:
    """Whether the step repeats the item that ESR refused, and so needs a reason to be retried."""
    if step.change == "withdrawal":
        return not last.is_load and last.reference == step.reference
    if step.change == "resend":
        return last.is_load and last.reference == step.reference
    return last.is_load and (last.content.validated_fields, last.replaces) == (
        step.content.validated_fields,
        step.replaces,
    )


def _step_for_refused(
    desired: DesiredCompletion, last: CompletionItem, person: PersonSummary | None, day: date
) -> NextStep:
    """Decide on a rejected item that is still desired unchanged.

    ``shared.contracts.completions.confirmation_codes.remedies`` lists the possible fixes.
    """
    fix = get_remedy(last.code)
    if desired.resend_requested:
        return NextStep.repeat(last)
    if fix == "settled":
        return NextStep("rejected" if desired.is_active else "withdrawn", code=last.code)
    if fix == "content":
        return NextStep("rejected", code=last.code, waits_for="content")
    if fix == "person":
        has_changed = person is not None and _has_person_changed(person, last)
        return NextStep.repeat(last) if has_changed else NextStep("rejected", code=last.code, waits_for="person")
    if fix == "day":
        return _step_for_future_date(last, day)
    return NextStep("rejected", code=last.code, waits_for="operator")


def _has_person_changed(person: PersonSummary, last: CompletionItem) -> bool:
    return person.revision > last.person_revision or bool(last.person and dict(last.person) != dict(person.columns))


def _step_for_future_date(last: CompletionItem, day: date) -> NextStep:
    """Handle B206 (ESR considers the date to be in the future): resend once, after the date has passed."""
    achieved = date.fromisoformat(last.content.achieved_on)
    if last.written_on > achieved:
        return NextStep("rejected", code=last.code, waits_for="operator")
    if day > achieved:
        return NextStep.repeat(last)
    return NextStep("rejected", code=last.code, waits_for="day", look_on=achieved + timedelta(days=1))


def _apply_policy(
    step: NextStep,
    desired: DesiredCompletion,
    items: Sequence[CompletionItem],
    person: PersonSummary | None,
    policy: CompletionPolicy,
    day: date,
) -> NextStep:
    """Return the step, or hold it back because of who the person is or the delay before a first send."""
    if step.change == "withdrawal":
        return step
    if desired.held_by_esr and not items:
        return NextStep("held_by_esr", code="O103")
    if person is None:
        return NextStep("waiting", code="O104", waits_for="person")
    code = _withholding_code(person, policy)
    if code:
        return NextStep("withheld", code=code, waits_for="person")
    earliest = date.fromisoformat(step.content.achieved_on) + timedelta(days=policy.hold_days)
    if desired.awaits_withdrawal:
        earliest = max(earliest, day + timedelta(days=1))
    if not items and day < earliest and (policy.hold_days or desired.awaits_withdrawal):
        return NextStep("waiting", waits_for="day", look_on=earliest)
    return step


def _withholding_code(person: PersonSummary, policy: CompletionPolicy) -> str:
    """Return the code for withholding this person's completions: always for non-staff, by policy for leavers."""
    if person.state == "non_staff":
        return "O101"
    return "O102" if person.state in LEAVER_STATES and policy.leavers == "withhold" else ""
