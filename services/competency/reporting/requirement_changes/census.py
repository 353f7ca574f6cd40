"""Counts what the requirements come to, in a form that the next night can be compared with. No I/O."""

import hashlib
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from itertools import chain
from typing import Final

import msgspec

from services.competency.reporting.requirement_changes.group_renames import count_groups, follow_renames
from services.competency.reporting.requirements.audiences import list_conditions, list_named_traits, list_value_traits
from services.competency.reporting.requirements.post_gaps import find_missing_facts
from services.competency.reporting.requirements.renames import list_used_names
from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.requirements.rule_warnings import find_unresolved_esr_requirements
from services.competency.reporting.requirements.staff import EVERYONE, Individual, make_trait
from services.competency.reporting.statistics.scope import ComplianceScope, select_members
from shared.config.compliance import AUDIENCE_FIELDS
from shared.config.mappings import MappingRow
from shared.contracts.staff.post_gaps import FACT_LABELS
from shared.formats.framework.meanings import load_built_in

_NATIONAL_STAFF_GROUPS: Final = (
    "Add Prof Scientific and Technic", "Additional Clinical Services", "Administrative and Clerical",
    "Allied Health Professionals", "Estates and Ancillary", "Healthcare Scientists", "Medical and Dental",
    "Nursing and Midwifery Registered", "Students",
)  # fmt: skip


class Selector(msgspec.Struct, frozen=True):
    """A rule or one of its values. ``message`` is what to say if it stops matching."""

    has_people: bool
    message: str
    training: str = ""
    """What a rule requires. Empty for a value."""
    values: list[str] = []
    """The keys of a rule's values."""
    is_unknown: bool = False
    """Whether it is a value that ESR does not have at all, rather than one whose posts are vacant."""


class NameUse(msgspec.Struct, frozen=True):
    """The keys of what has a name that the rules use, and of what had it before."""

    current: set[str]
    renamed: set[str]
    message: str


class Census(msgspec.Struct, frozen=True, kw_only=True):
    """One check's view of a trust. It is stored, so a new field needs a default. It has no personal data."""

    counts: dict[str, int]
    """The number of requirements by subject, including those of people whom reports leave out."""
    titles: dict[str, str]
    selectors: dict[str, Selector]
    names: dict[str, NameUse]
    unusable: list[str]
    """A sentence for each of ESR's requirements that cannot be applied."""
    lacking: set[str]
    """What the trust has not set up yet. The arrival of any of it is a first load."""
    undated: str
    """A checksum of ESR's requirements. They have no history, so a change to them affects past days too."""
    rules: str = ""
    """A checksum of the rules. A month keeps its own, so a change to them affects no earlier day."""
    day: date
    """The first day that a later change in ESR is expected to affect."""
    version: int = 0
    people: int | None = None
    settled: dict[str, str] = {}
    """For each subject in ``counts``, a checksum of the mappings that settled changes of the catalogue have made."""
    handed_over: dict[str, date] = {}
    """The last day on which each subject's course was replaced, or its learners began to move to the successor."""
    groups: dict[str, int] = {}
    """The number of people in each staff group, job role and category, by trait."""
    renamed: dict[str, list[str]] = {}
    """As ``UnitNames.renamed_groups``. Their people keep their requirements."""
    empty_files: dict[str, str] = {}
    """The names of full files without requirements, by the name of the last one of their kind that had some."""


def take_census(
    requirements: Requirements, individuals: Sequence[Individual], day: date, before: Census | None = None
) -> Census:
    """Return what the requirements come to for these people, following the groups renamed since ``before``."""
    groups, renamed = count_groups(individuals), {}
    if before:
        renamed = follow_renames(list_named_traits(requirements.rules), before.renamed, before.groups, groups)
    requirements.expander.names.renamed_groups = renamed
    counts, titles = Counter[str](), dict[str, str]()
    members = select_members(individuals, requirements, ComplianceScope(day))
    for needs, people in Counter(member.needs for member in members).items():
        for need in needs:
            key = need.target.competence_id or need.subject  # an ID survives a rename
            counts[key] += people
            titles[key] = need.subject_title
    names = {}
    for used in list_used_names(requirements):
        message = used.describe_rename() if used.holders.renamed else ""
        names[make_trait(used.kind, used.name)] = NameUse(used.holders.current, set(used.holders.renamed), message)
    lacking = find_missing_facts(individuals)
    if requirements.is_lms_unread or (requirements.settings.is_assumed and not requirements.from_esr):
        lacking.add("requirements")
    if requirements.settings.is_assumed:
        lacking.add("source")
    return Census(
        counts=dict(counts),
        people=len(members),
        titles=titles,
        selectors=dict(_list_selectors(requirements, individuals)),
        names=names,
        unusable=[warning.message for warning in find_unresolved_esr_requirements(requirements)],
        lacking=lacking,
        undated=compute_checksum(requirements.from_esr),
        rules=compute_checksum(requirements.settings.to_json()),
        day=day,
        settled=_identify_settled(requirements),
        groups=groups,
        renamed=renamed,
    )


def note_handovers(
    census: Census, before: Census | None, requirements: Requirements, courses: Mapping[str, date]
) -> Census:
    """Return the census with its subjects' handovers. ``courses`` has those of the mapped certifications."""
    days = dict(before.handed_over) if before else {}
    for row in requirements.lms.mappings.mappings:
        if row.certification in courses:
            key = _find_subject(row, requirements)
            days[key] = max(days.get(key, date.min), courses[row.certification])
    if before:
        days |= {key: census.day for key, _ in census.settled.items() - before.settled.items()}
    return msgspec.structs.replace(census, handed_over=days)


def _find_subject(row: MappingRow, requirements: Requirements) -> str:
    target = requirements.subjects.resolve_competence(row.competence_id, row.competence)
    return target.competence_id or target.subject


def _identify_settled(requirements: Requirements) -> dict[str, str]:
    rows: dict[str, list[str]] = {}
    for row in requirements.lms.mappings.mappings:
        if row.settled:
            rows.setdefault(_find_subject(row, requirements), []).append(row.model_dump_json())
    return {key: compute_checksum(own) for key, own in rows.items()}


def compute_checksum(content: object) -> str:
    """Return a short key for content of any length."""
    return hashlib.sha256(msgspec.json.encode(content)).hexdigest()[:16]


def _list_selectors(requirements: Requirements, individuals: Sequence[Individual]) -> Iterator[tuple[str, Selector]]:
    """Yield each rule and value, under a key that does not depend on the order of the rules."""
    combinations = _list_trait_combinations(requirements, individuals)
    renamed = requirements.expander.names.renamed_groups
    held = set(chain.from_iterable(combinations)) - renamed.keys()
    has_staff = any(EVERYONE in person.traits for person in individuals)
    known_facts = FACT_LABELS.keys() - find_missing_facts(individuals) if has_staff else set()
    for number, rule in enumerate(requirements.rules, start=1):
        target = requirements.subjects.resolve_rule(rule)
        name = f"Rule {number} ({target.describe(requirements.subjects.titles)})"
        values = {}
        for field in AUDIENCE_FIELDS:
            for value in getattr(rule, field):
                traits = list_value_traits(field, value)
                message = f"{name} names '{value}' in {field.replace('_', ' ')}, which matches nobody."
                if new_names := " and ".join(f"'{new.partition(':')[2]}'" for new in renamed.get(traits[0], ())):
                    message += f" It seems to be called {new_names} now, and the rule applies to that meanwhile."
                has_people = not held.isdisjoint(traits)
                is_unknown = field in known_facts and not (has_people or _exists(field, value, requirements))
                values[make_trait(field, value)] = Selector(has_people, message, is_unknown=is_unknown)
        if not values:
            continue
        yield from values.items()
        matching = list(combinations)
        for condition in list_conditions(rule):
            matching = [traits for traits in matching if not traits.isdisjoint(condition)]
        # This is stored, so a trust's own titles must not change it.
        training = target.competence_id or target.describe(load_built_in().titles)
        key = compute_checksum([training, rule.match, sorted(values)])
        yield key, Selector(bool(matching), f"{name} no longer applies to anybody.", training, list(values))


def _exists(field: str, value: str, requirements: Requirements) -> bool:
    """Whether ESR has a value although nobody works there."""
    traits = list_value_traits(field, value)
    if field == "staff_groups":
        return any(make_trait("staff_group", name) in traits for name in _NATIONAL_STAFF_GROUPS)
    holders = requirements.expander.names.find_holders(traits)
    ids = {make_trait("organisation", key) for key in requirements.organisations.ids}
    return (
        bool(holders.current or holders.renamed) or requirements.expander.names.has_unit(traits[0]) or traits[0] in ids
    )


def _list_trait_combinations(requirements: Requirements, individuals: Sequence[Individual]) -> set[frozenset[str]]:
    """Return each combination that somebody has of the traits which rules name. There are far fewer than people."""
    named = list_named_traits(requirements.rules)
    stored = set(chain.from_iterable(person.traits for person in individuals))
    implied = {trait: tuple(named.intersection(requirements.expander.expand(trait))) for trait in stored}
    return {frozenset(name for trait in person.traits for name in implied[trait]) for person in individuals}
