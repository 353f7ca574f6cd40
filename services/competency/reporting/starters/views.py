"""Turns assessments into the report on starters: its rows, headline figures and totals. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import date

from services.competency.reporting.requirements.requirements import Requirement
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.starters.assessment import Assessment, Need
from services.competency.reporting.statistics.figures import StarterCounts, StarterGroup
from services.competency.training.translation.holdings import NEVER_EXPIRES
from shared.contracts.reporting.starters import (
    BLOCKED_ACCOUNTS,
    AccountStatus,
    BroughtTraining,
    DayTotal,
    NeededTraining,
    Starter,
    StarterFigures,
    SubjectTotal,
)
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


def compute_figures(
    assessments: Sequence[Assessment], accounts: Mapping[str, AccountStatus] | None, *, has_durations: bool
) -> StarterFigures:
    """Return the headline figures."""
    starts = [assessment.start for assessment in assessments]
    required = [assessment.needs for assessment in assessments if assessment.needs]
    trained = sum(all(need.gap is None for need in needs) for needs in required)
    brought = [item for assessment in assessments for item in assessment.brought]
    results = Counter(item.result for item in brought)
    needs = [need for needs in required for need in needs]
    return StarterFigures(
        starters=len(starts),
        to_start=sum(start.is_expected for start in starts),
        left=sum(start.has_left for start in starts),
        post_unknown=sum(not start.traits for start in starts),
        with_requirements=len(required),
        fully_trained=trained,
        percent=round(100 * trained / len(required), 1) if required else None,
        records_transferred=results["accepted"],
        records_not_accepted=results["not_accepted"],
        records_expired=results["expired"],
        repeated=sum(item.repeated_on is not None for item in brought),
        hours_saved=_sum_hours(needs) if has_durations else None,
        without_duration=sorted({need.requirement.title for need in needs if need.saved_minutes is None}),
        accounts=dict(Counter(start.find_account(accounts) for start in starts)),
    )


def count_groups(assessments: Iterable[Assessment]) -> list[StarterGroup]:
    """Return the headline figures in a form that can be stored without people, and filtered afterwards."""
    groups: dict[tuple[str, tuple[str, ...], str], list[Assessment]] = defaultdict(list)
    for item in assessments:
        person = item.start.person
        groups[person.organisation_id, person.organisation_ids, person.staff_group].append(item)
    return [StarterGroup(*key, _count_group(group)) for key, group in groups.items()]


def _count_group(assessments: Sequence[Assessment]) -> StarterCounts:
    figures = compute_figures(assessments, None, has_durations=False)
    minutes = [need.saved_minutes for item in assessments for need in item.needs]
    return StarterCounts(
        figures.starters,
        figures.with_requirements,
        figures.fully_trained,
        figures.records_transferred,
        figures.repeated,
        sum(filter(None, minutes)),
        minutes.count(None),
    )


def total_subjects(assessments: Sequence[Assessment]) -> list[SubjectTotal]:
    """Return the totals for each requirement, in order of title."""
    by_requirement: dict[Requirement, list[Need]] = defaultdict(list)
    for assessment in assessments:
        for need in assessment.needs:
            by_requirement[need.requirement].append(need)
    to_book = Counter(requirement for assessment in assessments for requirement in _list_to_book(assessment))
    return [
        SubjectTotal(
            subject=requirement.subject,
            title=requirement.title,
            required=len(needs),
            met=sum(need.gap is None for need in needs),
            needed=sum(need.gap is not None for need in needs),
            to_book=to_book[requirement],
            transferred=sum(need.is_transferred for need in needs),
            hours_saved=_sum_hours(needs) or (None if any(need.saved_minutes is None for need in needs) else 0.0),
        )
        for requirement, needs in sorted(by_requirement.items(), key=lambda item: item[0].title.casefold())
    ]


def total_days(assessments: Sequence[Assessment]) -> list[DayTotal]:
    """Return the totals for each start date, in the order of the assessments."""
    by_day: dict[date, list[Assessment]] = defaultdict(list)
    for assessment in assessments:
        if day := assessment.start.person.starts_on:
            by_day[day].append(assessment)
    return [
        DayTotal(
            day=day,
            starters=len(group),
            to_book=dict(Counter(required.title for item in group for required in _list_to_book(item))),
        )
        for day, group in by_day.items()
    ]


def _list_to_book(assessment: Assessment) -> list[Requirement]:
    if assessment.start.has_left:
        return []
    return [need.requirement for need in assessment.needs if need.gap and need.done_on is None]


def _sum_hours(needs: Iterable[Need]) -> float:
    return round(sum(need.saved_minutes or 0 for need in needs) / 60, 2)
