"""Warnings about requirements, and those about ESR's that every report states. No I/O."""

from collections import Counter, defaultdict
from dataclasses import dataclass

from services.competency.reporting.requirements.requirements import Requirements
from shared.common.counts import format_count
from shared.config.requirements import RequirementCode


@dataclass(frozen=True, slots=True)
class RuleWarning:
    """A reason why requirements may not do what was meant. ``rules`` holds rule numbers, from 1."""

    code: RequirementCode
    message: str
    rules: tuple[int, ...] = ()


def find_unresolved_esr_requirements(requirements: Requirements) -> list[RuleWarning]:
    """Return a warning for each competence that ESR requires of an unknown audience, or that it has not defined."""
    for_jobs: dict[str, set[str]] = defaultdict(set)
    for_unknown, undefined = Counter[str](), set[str]()
    for required in requirements.from_esr:
        target = requirements.resolve_esr_requirement(required)
        title = target.describe(requirements.subjects.titles)
        if not required.audience_trait:
            for_jobs[title].add(required.job_id)
            continue
        if not requirements.by_target[target].options:
            undefined.add(title)
        is_for_organisation = required.audience_trait.startswith("organisation:")
        if is_for_organisation and required.organisation_id not in requirements.organisations.ids:
            for_unknown[title] += 1
    messages = [
        *(
            (
                RequirementCode.QW07,
                f"ESR requires {title} of job ID {', '.join(sorted(jobs))}, which cannot be linked to people.",
            )
            for title, jobs in sorted(for_jobs.items())
        ),
        *(
            (
                RequirementCode.QW08,
                f"ESR requires {title} in {format_count(number, 'organisation')} that it has not sent.",
            )
            for title, number in sorted(for_unknown.items())
        ),
        *(
            (RequirementCode.QW08, f"ESR requires {title}, but has not sent a competence that meets it.")
            for title in sorted(undefined)
        ),
    ]
    return [RuleWarning(code, message) for code, message in messages]
