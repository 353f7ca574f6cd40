"""Display names of competences and certifications, so that users do not need their ids."""

import asyncio
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from services.console.web.context import PageRequest
from services.console.web.page_helpers import (
    fetch_optional,
)
from shared.contracts.training import mappings
from shared.formats.cstf import format_competence_name

Choice = tuple[str, str]
"""A value and its label."""


@dataclass(frozen=True, slots=True)
class DisplayNames:
    """ESR competences by id and LMS certifications by ID number, as far as they are available."""

    competences: Mapping[str, str] = field(default_factory=dict)
    certifications: Mapping[str, mappings.CertificationChoice] = field(default_factory=dict)
    fits: Mapping[str, str] = field(default_factory=dict)
    """The suggested certification for each unmapped competence id."""

    def competence(self, competence_id: str, name: str = "") -> str:
        """Return ESR's name for a competence, falling back to the mapping's name or id."""
        return self.competences.get(competence_id) or name or competence_id

    def competence_id(self, name: str) -> str:
        """Return the ID of the competence with exactly this name, or an empty string if there is none."""
        return next((key for key, label in self.competences.items() if label == name), "")

    def certification(self, idnumber: str) -> str:
        """Return a certification's name, falling back to its ID number."""
        known = self.certifications.get(idnumber)
        return known.name if known and known.name else idnumber

    @property
    def certification_choices(self) -> list[Choice]:
        """The certification options, labelled with name, ID number and period."""
        return choices(self.certifications.values())

    @property
    def competence_choices(self) -> list[Choice]:
        """The competence options, sorted by name."""
        labels = Counter(map(format_competence_name, self.competences.values()))
        options = []
        for key, name in self.competences.items():
            label = format_competence_name(name)
            if labels[label] > 1:  # a national and a local competence can differ only in ESR's prefix
                label = name
            options.append((key, label))
        return sorted(options, key=lambda item: (item[1].casefold(), item[0]))


def choices(certifications: Iterable[mappings.CertificationChoice]) -> list[Choice]:
    """Convert certifications to form options, sorted by name."""
    return sorted(
        ((item.idnumber, certification_label(item)) for item in certifications), key=lambda item: item[1].casefold()
    )


def certification_label(certification: mappings.CertificationChoice) -> str:
    """Format a certification as ``Fire safety (FIRE-2Y), 2 years``."""
    label = certification.idnumber
    if certification.name and certification.name != label:
        label = f"{certification.name} ({label})"
    if certification.period:
        label += f", {format_period(certification.period)}"
    return label


def format_period(text: str) -> str:
    """Format Totara's ``3 year`` as ``3 years``."""
    number, _, unit = text.partition(" ")
    return f"{text}s" if number != "1" and unit and not unit.endswith("s") else text


async def fetch_names(context: PageRequest) -> DisplayNames:
    """Fetch the display names. Any that are unavailable are omitted."""
    definitions, proposal = await asyncio.gather(
        fetch_optional(context, mappings.LIST_DEFINITIONS.at(context.vpd)),
        fetch_optional(context, mappings.GET_PROPOSAL.at(context.vpd)),
    )
    competences = {item.competence_id: item.competence for item in definitions or ()}
    if proposal is None:
        return DisplayNames(competences, {}, {})
    certifications = {item.idnumber: item for item in proposal.certifications}
    fits = {item.competence_id: item.certification for item in proposal.competences}
    return DisplayNames(competences, certifications, fits)
