"""States how a report was made, as data and as sentences that pages, files and the command line all show."""

from collections.abc import Iterator, Mapping
from datetime import date
from typing import Final, Literal, TypedDict

import msgspec

from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.statistics.figures import Counts, ReportRules
from services.competency.reporting.statistics.scope import ComplianceScope
from shared.common.clock import format_day
from shared.common.counts import format_count
from shared.contracts.reporting import compliance as contract
from shared.contracts.reporting.requirement_source import SourceStatus
from shared.contracts.staff.post_gaps import PostGaps
from shared.formats.cstf import format_competence_name

Basis = Literal["current", "stored", "recalculated", "forecast"]

_BASES: Final[dict[Basis, str]] = {
    "current": "Based on today's staff and training.",
    "recalculated": "Recalculated from today's staff, absences and rules. It changes when someone joins or leaves.",
    "forecast": "A forecast for today's staff and absences, with no further training.",
}
_SOURCES: Final = {
    "first": "ESR's requirements, or the trust's rules for people who have none",
    "added": "ESR's requirements and the trust's rules together",
    "only": "ESR's requirements",
    "ignored": "the trust's rules",
}


def choose_basis(day: date, today: date) -> Basis:
    """Return the basis of figures that are worked out from current data."""
    if day < today:
        return "recalculated"
    if day > today:
        return "forecast"
    return "current"


class ReportHeader(TypedDict):
    """The fields of ``ComplianceReport``, as arguments for a report that extends it."""

    day: date
    basis: str
    stored_on: date | None
    rules: contract.ReportRules | None
    notes: list[str]
    organisation_path: list[contract.Heading]
    subject_name: str
    covers: str
    post_gaps: PostGaps
    held_note: str


def copy_header(report: contract.ComplianceReport) -> ReportHeader:
    """Return the fields that every report has, in a form that the type checker can match with a constructor."""
    return ReportHeader(
        day=report.day,
        basis=report.basis,
        stored_on=report.stored_on,
        rules=report.rules,
        notes=report.notes,
        organisation_path=report.organisation_path,
        subject_name=report.subject_name,
        covers=report.covers,
        post_gaps=report.post_gaps,
        held_note=report.held_note,
    )


def describe_source(requirements: Requirements) -> SourceStatus:
    """Return where requirements come from, for a figure that does not state all of its rules."""
    settings = requirements.settings
    return SourceStatus(
        source=settings.source or "rules", is_assumed=settings.is_assumed, is_lms_unread=requirements.is_lms_unread
    )


def describe_report(
    scope: ComplianceScope,
    rules: ReportRules,
    total: Counts,
    tree: OrganisationTree,
    subject_titles: Mapping[str, str],
    *,
    basis: Basis,
    gaps: PostGaps,
    stored_on: date | None = None,
) -> contract.ComplianceReport:
    """Return the fields that every report has."""
    path = reversed(tree.ancestors(scope.organisation)) if scope.organisation else ()
    organisations = [contract.Heading(key=key, name=tree.name(key) or key) for key in path]
    subject_name = subject_titles.get(scope.subject or "", scope.subject or "")
    people = {name: getattr(total, name) for name in ("absent_people", "left_out_absent", "left_out_starters")}
    notes = [_describe_basis(basis, stored_on), *_describe_scope(scope, tree, subject_name)]
    if scope.subject is not None and scope.subject not in subject_titles:
        notes.append("Nobody needs this subject. Check its key.")
    notes += _describe_rules(rules, total, gaps)
    notes += _describe_targets(rules, subject_titles)
    report = contract.ComplianceReport(
        day=scope.day,
        basis=basis,
        stored_on=stored_on,
        rules=contract.ReportRules(**msgspec.structs.asdict(rules), **people, exempt=total.exempt),
        notes=notes,
        organisation_path=organisations,
        subject_name=subject_name,
        covers=_name_people(scope, tree),
        post_gaps=gaps,
        held_note=_describe_held(total.held),
    )
    if report.held_note:
        report.notes.insert(1, report.held_note)
    if report.requirements.warning:
        report.notes.insert(1, report.requirements.warning)
    if report.gap_note:
        report.notes.append(report.gap_note)
    return report


def _describe_held(requirements: int) -> str:
    if not requirements:
        return ""
    more = format_count(requirements, "more requirement")
    return f"Training that is on hold is not counted. Approving it would meet {more}."


def _describe_basis(basis: Basis, stored_on: date | None) -> str:
    if stored_on:
        return f"Month-end figures, stored on {format_day(stored_on)}. Only an approver can change them."
    return _BASES[basis]


def _name_people(scope: ComplianceScope, tree: OrganisationTree) -> str:
    """Return whose figures a report has, for its heading; empty for the whole trust's."""
    parts = []
    if scope.staff_group is not None:
        parts.append(scope.staff_group or "People with no staff group")
    key = scope.organisation
    if key is not None:
        name = tree.name(key) or key or "People with no organisation"
        if scope.direct:
            name += " (itself)"
        parts.append(name)
    if scope.within is not None and not (key and tree.is_within([key], scope.within)):
        parts.append(", ".join(sorted(tree.name(key) or key for key in scope.within)) or "No organisation")
    return " in ".join(parts)


def _describe_scope(scope: ComplianceScope, tree: OrganisationTree, subject_name: str) -> Iterator[str]:
    filters = []
    key = scope.organisation
    if key is not None:
        name = tree.name(key) or key or "none"
        if key and tree.children(key):
            name += " without those beneath it" if scope.direct else " with those beneath it"
        filters.append(f"organisation {name}")
    if scope.staff_group is not None:
        filters.append(f"staff group {scope.staff_group or 'none'}")
    if scope.subject is not None:
        filters.append(f"subject {subject_name or 'none'}")
    if filters:
        yield f"Covers only {'; '.join(filters)}."
    if scope.within is not None:
        names = ", ".join(sorted(tree.name(key) or key for key in scope.within))
        yield f"Limited to people with an assignment in or beneath: {names or 'no organisation'}."


def _describe_targets(rules: ReportRules, titles: Mapping[str, str]) -> Iterator[str]:
    own = []
    for key, percent in sorted(rules.targets.items()):
        subject = key.partition(":")[0]
        if key not in titles:
            yield f"The target for '{key}' is not used, because no requirement has that key."
        elif key == subject or percent != rules.targets.get(subject):
            own.append(f"{percent:g}% for {format_competence_name(titles[key])}")
    if own:
        yield f"The target is {'; '.join(own)}; and otherwise {rules.target_percent:g}%."


def _describe_rules(rules: ReportRules, total: Counts, gaps: PostGaps) -> Iterator[str]:
    absent = "People on a long absence, such as maternity leave or a career break,"
    if not (gaps.has_posts or total.absent_people or total.left_out_absent):
        yield f"{absent} are counted, because it is not known who they are."
    elif rules.exclude_absent:
        yield f"{absent} are left out: {_count_people(total.left_out_absent)}."
    else:
        yield f"{absent} are counted: {_count_people(total.absent_people)}."
    if rules.starter_grace_days:
        grace = format_count(rules.starter_grace_days, "day")
        yield f"Starters are left out for their first {grace}: {_count_people(total.left_out_starters)}."
    else:
        yield "Starters have no grace period."
    if total.without_requirements and not rules.is_lms_unread:
        yield _describe_uncounted(total.without_requirements, rules.source)
    if total.exempt:
        yield f"Exemptions are left out: {format_count(total.exempt, 'requirement')}."
    higher = " A higher level meets a lower one." if rules.higher_levels else ""
    yield f"Required training follows {_name_sources(rules)}.{higher}"
    if rules.source != "rules":
        yield "Assigned training counts as lacking until it is done, even before its due date."
    if rules.unresolved_esr_requirements:
        unresolved = format_count(rules.unresolved_esr_requirements, "requirement")
        yield f"{unresolved} from ESR could not be resolved. The warnings on the requirements say why."
    if gaps.has_posts:
        yield "Each person counts once, in the organisation and staff group of their main assignment."


def _name_sources(rules: ReportRules) -> str:
    others = _SOURCES[rules.esr_requirements]
    assignments = "the LMS's assignments to mapped training"
    return {"lms": assignments, "all": f"{assignments}, as well as {others}"}.get(rules.source, others)


def _count_people(count: int) -> str:
    return format_count(count, "person", "people")


def _describe_uncounted(people: int, source: str) -> str:
    """That the LMS assigns someone nothing does not show that they need nothing."""
    if source == "rules":
        return f"People who need no training are left out: {_count_people(people)}."
    return (
        f"The LMS assigns no mapped training to {_count_people(people)}, or has no account for them. They may need "
        "training, and are missing from these figures."
    )
