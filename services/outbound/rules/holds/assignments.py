"""Describes the removal of the bridge's own assignments for the hold, and makes a change of an approved one."""

from collections.abc import Collection, Mapping
from typing import Final, cast

from services.outbound.model.changes import Change
from services.outbound.model.holds import Dependency, HeldChange, HoldKind
from services.outbound.model.keys import make_idnumber
from shared.lms.assignment_port import OwnAssignment, RemovalEffect

_RESULTS: Final[Mapping[RemovalEffect, str]] = {
    "stays": "stays assigned another way",
    "blocked": "stops being required until an exception is resolved",
    "ends": "stops being required",
}


def propose_removal(vpd: str, assignment: OwnAssignment, managed_accounts: Collection[str]) -> HeldChange:
    """Return the hold's entry. One that cannot be offered now is ``upcoming``, so that a rejection of it lasts."""
    person_id = assignment.idnumber.removeprefix(make_idnumber(vpd, ""))
    is_offered = assignment.idnumber in managed_accounts and not assignment.is_in_use
    origin = "assigned by the bridge"
    if assignment.is_inferred:
        origin += ", according to the LMS's logs"
    return HeldChange(
        key=f"{person_id}/{assignment.lms_id}",
        person_id=person_id,
        fingerprint=f"{assignment.effect} {assignment.certification}",
        subject=assignment.certification,
        before=origin,
        after=_RESULTS[assignment.effect],
        state="held" if is_offered else "upcoming",
    )


def name_group(removal: HeldChange) -> str:
    """Return the name by which an operator decides many: all that change no requirement, or a certification's rest."""
    if _get_effect(removal) == "stays":
        return "stays-assigned"
    return removal.subject


def decide_removal(vpd: str, removal: HeldChange) -> Change[OwnAssignment]:
    """Return the change. It carries the effect that was shown, which the LMS checks as it removes the assignment."""
    idnumber = make_idnumber(vpd, removal.person_id)
    assignment = OwnAssignment(idnumber, removal.subject, removal.own_key, _get_effect(removal))
    approval = Dependency(HoldKind.ASSIGNMENT_REMOVALS, removal)
    return Change(removal.person_id, "remove_assignments", assignment, limit=(approval,))


def _get_effect(removal: HeldChange) -> RemovalEffect:
    return cast("RemovalEffect", removal.fingerprint.partition(" ")[0])
