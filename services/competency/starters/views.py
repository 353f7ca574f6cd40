"""Converts an assessment to a row of the list of starters. No I/O."""

from collections.abc import Mapping, Sequence

from services.competency.compliance.staff import Individual
from services.competency.compliance.status import NEVER_EXPIRES
from services.competency.starters.assessment import Assessment
from shared.contracts.starters import BLOCKED_ACCOUNTS, AccountStatus, BroughtTraining, NeededTraining, Starter
from shared.formats.cstf import shorten_competence_name


def sort_by_attention(
    assessments: Sequence[Assessment], accounts: Mapping[str, AccountStatus] | None
) -> list[Assessment]:
    """Return those whose account is blocked, then those with training to do, then the rest. Each keeps its order."""

    def rank(item: Assessment) -> int:
        if item.start.find_account(accounts) in BLOCKED_ACCOUNTS:
            return 0
        return 1 if not item.start.has_left and any(need.gap and not need.done_on for need in item.needs) else 2

    return sorted(assessments, key=rank)


def to_starter(
    assessment: Assessment, accounts: Mapping[str, AccountStatus] | None, managers: Mapping[str, Individual] | None
) -> Starter:
    """Return a row of the list. Without ``managers``, which are keyed by person ID, it has no names or addresses."""
    start, person = assessment.start, assessment.start.person
    personal = {}
    if managers is not None:
        manager = managers.get(person.manager_person_id)
        personal = {
            "name": person.name,
            "email": person.email,
            "manager_name": manager.name if manager else "",
            "manager_email": manager.email if manager else "",
        }
    return Starter(
        person_id=person.person_id,
        **personal,
        manager_person_id=person.manager_person_id,
        employee_number=person.employee_number,
        starts_on=person.starts_on,
        kind=start.kind,
        organisation_id=person.organisation_id,
        organisation=person.organisation_name,
        staff_group=person.staff_group,
        job_role=person.job_role or person.position_name,
        account=start.find_account(accounts),
        required=len(assessment.needs),
        brought=_list_brought(assessment),
        met=[need.requirement.title for need in assessment.needs if not need.gap],
        needed=[
            NeededTraining(title=need.requirement.title, gap=need.gap, done_on=need.done_on)
            for need in assessment.needs
            if need.gap
        ],
    )


def _list_brought(assessment: Assessment) -> list[BroughtTraining]:
    required = frozenset[str]().union(*(need.requirement.competence_ids for need in assessment.needs))
    rows = [
        BroughtTraining(
            title=shorten_competence_name(item.name),
            achieved_on=item.achieved_on,
            expires_on=None if item.valid_until == NEVER_EXPIRES else item.valid_until,
            result="not_required" if item.result == "accepted" and item.competence_id not in required else item.result,
            repeated_on=item.repeated_on,
        )
        for item in assessment.brought
    ]
    rows += [
        BroughtTraining(
            title=shorten_competence_name(name), achieved_on=None, expires_on=None, result="undefined", repeated_on=None
        )
        for name in assessment.undefined
    ]
    return sorted(rows, key=lambda row: row.title.casefold())
