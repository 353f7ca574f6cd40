"""Selects a person's current assignments and main assignment, and converts them to jobs. No I/O."""

from collections.abc import Sequence
from datetime import date

from services.people.derivation.hierarchy import OrgUnitDetails, OrgUnits
from services.people.derivation.restriction import Post
from services.people.derivation.slices import END_OF_TIME, UNKNOWN_START, AssignmentSlice
from shared.events import Job, OtherPost

EMPTY_DETAILS = OrgUnitDetails()


def current_assignments(assignments: Sequence[AssignmentSlice], day: date) -> list[AssignmentSlice]:
    """Return one slice for each assignment active on ``day``. Of overlapping slices, the latest to start wins."""
    by_id: dict[str, AssignmentSlice] = {}
    for assignment in sorted(assignments, key=lambda assignment: assignment.effective_start):
        if assignment.effective_start <= day <= assignment.effective_end:
            by_id[assignment.assignment_id] = assignment
    return list(by_id.values())


def main_assignment(live: Sequence[AssignmentSlice], state: str) -> AssignmentSlice | None:
    """Return the main assignment: the one flagged primary, or else the latest to start (ESR's primary rule)."""
    eligible = [
        assignment
        for assignment in live
        if (assignment.in_scope_application if state == "applicant" else assignment.employs)
    ]
    flagged = [assignment for assignment in eligible if assignment.is_primary]
    candidates = flagged if len(flagged) == 1 else eligible
    return max(candidates, key=lambda assignment: (assignment.effective_start, assignment.assignment_id), default=None)


def build_jobs(
    live: Sequence[AssignmentSlice],
    main: AssignmentSlice | None,
    assignments: Sequence[AssignmentSlice],
    places: OrgUnits,
) -> tuple[Job, ...]:
    """Return an employee's active assignments as jobs, the main one first."""
    employing = sorted(
        (assignment for assignment in live if assignment.employs),
        key=lambda assignment: (assignment is not main, assignment.assignment_id),
    )
    return tuple(_build_job(assignment, assignment is main, assignments, places) for assignment in employing)


def build_other_posts(
    live: Sequence[AssignmentSlice], main: AssignmentSlice, places: OrgUnits
) -> tuple[OtherPost, ...]:
    """Return the classification of each active assignment except the main one."""
    return tuple(
        OtherPost(*staff_group_and_role(assignment, places), assignment.assignment_category)
        for assignment in sorted(live, key=lambda assignment: assignment.assignment_id)
        if assignment.employs and assignment is not main
    )


def position_name(assignment: AssignmentSlice, places: OrgUnits) -> str:
    """Return the name from the position record, because the assignment's copy may be older."""
    return org_unit_details(places, "position", assignment.position_id).name or assignment.position_name


def staff_group_and_role(assignment: AssignmentSlice, places: OrgUnits) -> tuple[str, str]:
    """Return the staff group and role from the position, or else from ESR's job name (``staff group|role``)."""
    position = org_unit_details(places, "position", assignment.position_id)
    group, _, role = assignment.job_name.partition("|")
    return (position.staff_group or group.strip(), position.job_role or role.strip())


def org_unit_details(places: OrgUnits, kind: str, key: str) -> OrgUnitDetails:
    """Return an org unit's details, which are empty if no file has included it yet."""
    org_unit = places.get((kind, key))
    return org_unit.item if org_unit else EMPTY_DETAILS


def build_post(assignment: AssignmentSlice, places: OrgUnits) -> Post:
    """Return the fields of an assignment that a restriction tests."""
    return Post(
        payroll=assignment.payroll_name,
        position_id=assignment.position_id,
        position_name=position_name(assignment, places),
        organisation_id=assignment.organisation_id,
        staff_group=staff_group_and_role(assignment, places)[0],
        category=assignment.assignment_category,
        number=assignment.assignment_number,
        organisation_name=org_unit_details(places, "organisation", assignment.organisation_id).name,
    )


def _build_job(
    assignment: AssignmentSlice, primary: bool, assignments: Sequence[AssignmentSlice], places: OrgUnits
) -> Job:
    same = [other for other in assignments if other.assignment_id == assignment.assignment_id and other.of_employment]
    start = assignment.earliest_assignment_start or min(other.effective_start for other in same)
    end = assignment.assignment_end_date or max(other.effective_end for other in same if other.employs)
    return Job(
        assignment_id=assignment.assignment_id,
        assignment_number=assignment.assignment_number,
        primary=primary,
        paused=assignment.paused,
        position_id=assignment.position_id,
        position_name=position_name(assignment, places),
        organisation_id=assignment.organisation_id,
        start=start.isoformat() if start > UNKNOWN_START else "",
        end=end.isoformat() if end < END_OF_TIME else "",
        manager_person_id=assignment.supervisor_person_id,
        manager_assignment_id=assignment.supervisor_assignment_id,
    )
