"""Turns assessments into the report on starters: its rows, headline figures and totals. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import date

from services.competency.reporting.requirements.requirements import Requirement
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.status import to_shown_expiry
from services.competency.reporting.starters.assessment import Assessment, Need
from services.competency.reporting.starters.brought import Brought
from services.competency.reporting.statistics.figures import StarterCounts, StarterGroup, compute_share
from shared.contracts.reporting.starters import (
    ASSUMED_MINUTES,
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
        if _list_to_book(item):
            return 1
        return 2

    return sorted(assessments, key=rank)


def to_starter(
    assessment: Assessment, accounts: Mapping[str, AccountStatus] | None, managers: Mapping[str, Individual] | None
) -> Starter:
    """Return a row of the list. Without ``managers``, which are keyed by person ID, it has no names or addresses."""
    start, person = assessment.start, assessment.start.person
    personal = {}
    if managers is not None:
        manager = managers.get(person.manager_person_id)
        personal = {"name": person.name, "email": person.email, "manager_name": "", "manager_email": ""}
        if manager:
            personal |= {"manager_name": manager.name, "manager_email": manager.email}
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
            expires_on=to_shown_expiry(item.valid_until),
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


def compute_figures(assessments: Sequence[Assessment], accounts: Mapping[str, AccountStatus] | None) -> StarterFigures:
    """Return the headline figures."""
    starts = [assessment.start for assessment in assessments]
    brought: list[Brought] = []
    needs: list[Need] = []
    with_requirements = trained = 0
    for assessment in assessments:
        brought += assessment.brought
        needs += assessment.needs
        if assessment.needs:
            with_requirements += 1
            trained += all(need.gap is None for need in assessment.needs)
    results = Counter(item.result for item in brought)
    return StarterFigures(
        starters=len(starts),
        to_start=sum(start.is_expected for start in starts),
        left=sum(start.has_left for start in starts),
        post_unknown=sum(not start.traits for start in starts),
        with_requirements=with_requirements,
        fully_trained=trained,
        percent=compute_share(trained, with_requirements),
        records_transferred=results["accepted"],
        records_not_accepted=results["not_accepted"],
        records_expired=results["expired"],
        repeated=sum(item.repeated_on is not None for item in brought),
        hours_saved=_sum_hours(needs),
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
    figures = compute_figures(assessments, None)
    minutes = [need.saved_minutes for item in assessments for need in item.needs]
    without_duration = minutes.count(None)
    return StarterCounts(
        starters=figures.starters,
        with_requirements=figures.with_requirements,
        fully_trained=figures.fully_trained,
        records_transferred=figures.records_transferred,
        repeated=figures.repeated,
        minutes_saved=sum(filter(None, minutes)),
        without_duration=without_duration,
        minutes_assumed=without_duration * ASSUMED_MINUTES,
    )


def total_subjects(assessments: Sequence[Assessment]) -> list[SubjectTotal]:
    """Return the totals for each requirement, in order of title."""
    by_requirement: dict[Requirement, list[Need]] = defaultdict(list)
    to_book = Counter[Requirement]()
    for assessment in assessments:
        to_book.update(_list_to_book(assessment))
        for need in assessment.needs:
            by_requirement[need.requirement].append(need)
    totals = [_total_subject(requirement, needs, to_book[requirement]) for requirement, needs in by_requirement.items()]
    return sorted(totals, key=lambda total: total.title.casefold())


def _total_subject(requirement: Requirement, needs: Sequence[Need], to_book: int) -> SubjectTotal:
    return SubjectTotal(
        subject=requirement.subject,
        title=requirement.title,
        required=len(needs),
        met=sum(need.gap is None for need in needs),
        needed=sum(need.gap is not None for need in needs),
        to_book=to_book,
        transferred=sum(need.is_transferred for need in needs),
        hours_saved=_sum_hours(needs),
    )


def total_days(assessments: Sequence[Assessment]) -> list[DayTotal]:
    """Return the totals for each start date, in the order of the assessments."""
    starters = Counter[date]()
    to_book: dict[date, Counter[str]] = defaultdict(Counter)
    for assessment in assessments:
        day = assessment.start.person.starts_on
        if day:
            starters[day] += 1
            to_book[day].update(requirement.title for requirement in _list_to_book(assessment))
    return [DayTotal(day=day, starters=count, to_book=dict(to_book[day])) for day, count in starters.items()]


def _list_to_book(assessment: Assessment) -> list[Requirement]:
    if assessment.start.has_left:
        return []
    return [need.requirement for need in assessment.needs if need.gap and need.done_on is None]


def _sum_hours(needs: Iterable[Need]) -> float:
    minutes = [ASSUMED_MINUTES if need.saved_minutes is None else need.saved_minutes for need in needs]
    return round(sum(minutes) / 60, 2)
