"""Lists unmapped competences, each with its best matching certification. No I/O."""

from collections.abc import Container, Iterable, Mapping
from dataclasses import asdict
from datetime import date
from typing import Any

from services.competency.training.mappings.name_matching import CertificationMatcher, CertificationOption
from services.competency.training.translation.catalogue import Catalogue, Definition
from shared.contracts.training.mappings import CertificationChoice, Proposal, ProposedMapping
from shared.formats.cstf import format_subject


def build_proposal(
    version: int,
    catalogue: Catalogue,
    completed_idnumbers: Iterable[str],
    people: Mapping[str, int],
    earlier: Container[tuple[str, str]],
    day: date,
) -> Proposal:
    """Return the certifications to choose from, and each unmapped competence with its best match.

    ``completed_idnumbers`` come from completions. ``people`` counts the holders of each competence, by ID. ``listed``
    in the result is whether the LMS reported its certifications.
    """
    options = _list_options(catalogue, completed_idnumbers)
    return Proposal(
        has_definitions=bool(catalogue.definitions),
        version=version,
        listed=catalogue.listed is not None,
        certifications=[CertificationChoice(**asdict(option)) for option in options],
        competences=[_doubt_removed(item, earlier) for item in _propose_matches(catalogue, options, people, day)],
    )


def _doubt_removed(proposed: ProposedMapping, earlier: Container[tuple[str, str]]) -> ProposedMapping:
    """A mapping that someone has removed is not certain, however well the names fit."""
    if not any(
        (reference, proposed.certification) in earlier for reference in (proposed.competence_id, proposed.competence)
    ):
        return proposed
    return proposed.model_copy(update={"sure": False, "reason": f"This mapping was removed earlier. {proposed.reason}"})


def _list_options(catalogue: Catalogue, completed_idnumbers: Iterable[str]) -> list[CertificationOption]:
    """Return the certifications that the LMS lists, or else those known from completions and mappings."""
    if catalogue.listed is not None:
        return [
            CertificationOption(certification.idnumber, certification.name, certification.active_period)
            for _, certification in sorted(catalogue.listed.items())
        ]
    return [
        CertificationOption(name)
        for name in sorted({*completed_idnumbers, *(row.certification for row in catalogue.mapping_set.mappings)})
    ]


def _propose_matches(
    catalogue: Catalogue, options: list[CertificationOption], people: Mapping[str, int], day: date
) -> list[ProposedMapping]:
    """Return the CSTF competences, then others that someone holds or that match a certification's name.

    An ended competence is included while people hold it, but only towards the LMS, as ESR no longer accepts it.
    """
    current = [
        definition
        for definition in catalogue.definitions.values()
        if definition.is_current_on(day) or people.get(definition.competence_id)
    ]
    matcher = CertificationMatcher(options, current, catalogue.framework)
    proposals = []
    for definition in sorted(current, key=_sort_key):
        if catalogue.rows_for(definition):
            continue
        match, holders = matcher.best_match(definition), people.get(definition.competence_id, 0)
        if definition.skill or holders or match.certification:
            # A non-CSTF competence goes to ESR only if the trust has listed it.
            both = definition.skill is not None and definition.is_current_on(day)
            proposal = ProposedMapping(
                competence_id=definition.competence_id,
                competence=definition.competence_name,
                subject=_describe_subject(definition, matcher),
                period=definition.skill.period if definition.skill else "",
                people=holders,
                direction="both" if both else "to-lms",
                ended=not definition.is_current_on(day),
                certification=match.certification,
                sure=match.sure,
                reason=match.reason,
                others=list(match.others),
            )
            proposals.append(proposal)
    return proposals


def _sort_key(definition: Definition) -> tuple[Any, ...]:
    skill = definition.skill
    return (skill is None, *(skill.kind if skill else ()), definition.competence_name, definition.competence_id)


def _describe_subject(definition: Definition, matcher: CertificationMatcher) -> str:
    """Return a CSTF competence's subject. The level is shown only if the subject has several."""
    skill = definition.skill
    if skill is None:
        return ""
    level = skill.level if len(matcher.levels_of(skill.subject)) > 1 else ""
    return format_subject(definition.read_by.titles[skill.subject], level, skill.topic)
