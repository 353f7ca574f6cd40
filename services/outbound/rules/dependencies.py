"""Says which holds must release a change before it is made."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import date
from typing import Any

from services.outbound.model.changes import Change
from services.outbound.model.completions import EsrChange, NextStep
from services.outbound.model.holds import SUSPENDED, Dependency, HeldChange, HoldKind


def list_dependencies(change: Change[Any]) -> Sequence[Dependency]:
    """Return what a change names, and what its operation requires whoever has decided it.

    A link and a reversal carry out a decision that has been taken already. Raises ValueError.
    """
    if change.cause == "drift" and not change.depends_on:
        raise ValueError("a repair must depend on its difference")
    if change.cause != "esr":
        return change.depends_on
    person_id = change.person_id
    if change.operation == "suspend":
        suspension = HeldChange(person_id, person_id, "", after=SUSPENDED)
        return [*change.depends_on, Dependency(HoldKind.SUSPENSIONS, suspension)]
    if change.operation in ("withdraw_completion", "withdraw_evidence"):
        withdrawal = HeldChange(f"{person_id}/{change.key}", person_id, "")
        return [*change.depends_on, Dependency(HoldKind.LMS_WITHDRAWALS, withdrawal)]
    return change.depends_on


def depend_on_leaver(person_id: str) -> Dependency:
    """Return the dependency of a change that follows from someone's leaving."""
    return Dependency(HoldKind.SUSPENSIONS, HeldChange(person_id, person_id, ""))


def depend_on_updates(
    kind: HoldKind, updates: Iterable[HeldChange], reviewed_until: date | None, today: date
) -> tuple[Dependency, ...]:
    """Return the dependencies of a change that replaces values, unless a stage or a link has just approved it."""
    if reviewed_until is not None and today <= reviewed_until:
        return ()
    return tuple(Dependency(kind, update) for update in updates)


def find_esr_hold(change: EsrChange) -> HoldKind | None:
    """Return the hold that still has to release a change to ESR, if any.

    A task for ESR's administrator counts as a record. An operator's own withdrawal, a rollback and a resend need none.
    """
    case, step = change.case, change.step
    if (case.is_approved and not case.is_rejected) or case.barred or case.is_rolling_back:
        return None
    if step.change in ("new", "correction"):
        return HoldKind.ESR_COMPLETIONS
    removes_record = step.change == "withdrawal" or bool(step.tasks)
    if not removes_record or not case.items[-1].is_load:
        return None
    if not case.desired.is_active:
        return HoldKind.ESR_WITHDRAWALS
    # It is the first half of a correction.
    return HoldKind.ESR_COMPLETIONS


def park_if_held(change: EsrChange) -> EsrChange | None:
    """Return a completion with the step that makes it wait, if its change to ESR is on hold."""
    case = change.case
    kind = find_esr_hold(change)
    step = NextStep("waiting", waits_for="approval", amendments=change.step.amendments)
    if kind is HoldKind.ESR_WITHDRAWALS and case.code == "O105":
        return EsrChange(case, replace(step, code="O105"))
    if kind is not HoldKind.ESR_COMPLETIONS:
        return None
    step = replace(step, tasks=case.known.tasks)
    if case.is_rejected:
        return EsrChange(case, replace(step, state="withheld", code="O110"))
    if case.is_kept_back:
        return EsrChange(case, replace(step, state="withheld", code="O111"))
    if case.hold_state == "held" and case.hold_fingerprint == case.fingerprint:
        return EsrChange(case, replace(step, code="O109"))
    return None
