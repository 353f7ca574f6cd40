"""Says which holds must release a change before it is made."""

from collections.abc import Iterable
from dataclasses import replace
from datetime import date

from services.outbound.model.completions import EsrChange, NextStep
from services.outbound.model.copies import DeliveryRow
from services.outbound.model.holds import SUSPENDED, Dependency, HeldChange, HoldKind


def depend_on_suspension(person_id: str) -> Dependency:
    """Return the dependency of a leaver's suspension."""
    return Dependency(HoldKind.SUSPENSIONS, HeldChange(person_id, person_id, "", after=SUSPENDED))


def depend_on_withdrawal(person_id: str, key: str) -> Dependency:
    """Return the dependency of withdrawing an achievement's copy from the LMS."""
    return Dependency(HoldKind.LMS_WITHDRAWALS, HeldChange(f"{person_id}/{key}", person_id, ""))


def depend_on_certification(row: DeliveryRow) -> Dependency:
    """Return the dependency of writing an achievement's certification, or of withdrawing one that it replaces."""
    write = HeldChange(f"{row.person_id}/{row.key}", row.person_id, "", revision=row.delivery.revision)
    return Dependency(HoldKind.LMS_COMPLETIONS, write)


def depend_on_leaver(person_id: str) -> Dependency:
    """Return the dependency of a change that follows from someone's leaving."""
    return Dependency(HoldKind.SUSPENSIONS, HeldChange(person_id, person_id, ""))


def depend_on_updates(
    kind: HoldKind, updates: Iterable[HeldChange], reviewed_until: date | None, today: date
) -> tuple[Dependency, ...]:
    """Return the dependencies of a change that replaces values, unless a stage or a link has just approved it."""
    if is_reviewed(reviewed_until, today):
        return ()
    return tuple(Dependency(kind, update) for update in updates)


def is_reviewed(reviewed_until: date | None, today: date) -> bool:
    """Whether the approval of a stage or a link still covers a person's updates."""
    return reviewed_until is not None and today <= reviewed_until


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
