"""Chooses the suggested mappings that are safe to count with, and lists what is mapped and what is not. No I/O."""

from collections import Counter
from collections.abc import Mapping
from datetime import date

from esrbridge.readiness.lms_copy import LmsCopy
from esrbridge.readiness.sheets import MAPPINGS, UNMAPPED_COMPETENCES, UNMAPPED_COURSES
from services.competency.training.mappings.proposal import build_proposal
from services.competency.training.mappings.validation import check_names, find_contradictions
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from shared.config.mappings import MappingRow, MappingSet
from shared.errors import ConfigurationError
from shared.platform.plan_workbook import SpooledSheets


class MappingAdviser:
    """Suggests mappings by name. ``records`` counts ESR's achievements by competence ID."""

    def __init__(self, definitions: Mapping[str, Definition], records: Counter[str], lms: LmsCopy, today: date) -> None:
        self._definitions = definitions
        self._records = records
        self._lms = lms
        self._proposals = build_proposal(0, self._build_catalogue(MappingSet()), (), records, (), today).competences
        self._reasons = {proposal.competence: proposal.reason for proposal in self._proposals}
        self.suggested = self._drop_doubtful(self._list_sure_rows())

    def choose(self, own: MappingSet | None) -> Catalogue:
        """Return the catalogue with the user's mappings, or else the suggested ones. Raises ConfigurationError."""
        catalogue = self._build_catalogue(own or self.suggested)
        problems = dict.fromkeys(_find_problems(catalogue).values())
        if problems:
            raise ConfigurationError(
                f"mappings.yaml: {'; '.join(problems)}. Correct it. If differing names are intended, give the mapping "
                "'confirmed: true'"
            )
        return catalogue

    def add_sheets(self, catalogue: Catalogue, sheets: SpooledSheets) -> list[str]:
        """List the mappings in use and what they leave out. Return notes for the summary."""
        rows = catalogue.mapping_set.mappings
        notes = []
        for row in rows:
            definition = catalogue.definition_for(row)
            course = self._lms.certifications.get(row.certification)
            reason = self._reasons[row.competence] if row in self.suggested.mappings else "Your own"
            if not (definition and course):
                reason = "Not found in the LMS" if definition else "Not found in the competence report"
                notes = ["Some of your mappings name something that was not found. Check the sheet Mappings."]
            records = self._records[definition.competence_id] if definition else 0
            name = course.name if course else ""
            sheets.add(MAPPINGS, row.competence, records, row.certification, name, row.direction, reason)
        for proposal in self._proposals:
            if not catalogue.rows_for(self._definitions[proposal.competence_id]):
                matches = ", ".join(filter(None, (proposal.certification, *proposal.others)))
                reason = self._reasons[proposal.competence]
                sheets.add(UNMAPPED_COMPETENCES, proposal.competence, proposal.people, matches, reason)
        holders = Counter(course for held in self._lms.training.values() for course in held)
        for key in sorted(self._lms.certifications.keys() - {row.certification for row in rows}):
            sheets.add(UNMAPPED_COURSES, key, self._lms.certifications[key].name, holders[key])
        return notes

    def _build_catalogue(self, mappings: MappingSet) -> Catalogue:
        return Catalogue(self._definitions, mappings, self._lms.certifications)

    def _list_sure_rows(self) -> list[MappingRow]:
        """A report does not say which version of a competence is current, so ESR gets the one that most people hold."""
        rows = []
        sent = set()
        for proposal in sorted(self._proposals, key=lambda proposal: -proposal.people):
            if not proposal.sure:
                continue
            family = (proposal.certification, version_family(self._definitions[proposal.competence_id]))
            row = MappingRow(competence=proposal.competence, certification=proposal.certification)
            if family in sent or proposal.direction != "both":
                row = row.model_copy(update={"direction": "to-lms"})
            sent.add(family)
            rows.append(row)
        return sorted(rows, key=lambda row: row.competence)

    def _drop_doubtful(self, rows: list[MappingRow]) -> MappingSet:
        while True:
            mappings = MappingSet(mappings=tuple(rows))
            problems = _find_problems(self._build_catalogue(mappings))
            if not problems:
                return mappings
            self._reasons |= {rows[number - 1].competence: problem for number, problem in problems.items()}
            rows = [row for number, row in enumerate(rows, start=1) if number not in problems]


def _find_problems(catalogue: Catalogue) -> dict[int, str]:
    """Return what would keep a trust from applying each mapping, by its number."""
    findings = find_contradictions(catalogue)
    findings += [finding for finding in check_names(catalogue) if finding.needs_confirmation]
    return {number: finding.message for finding in findings for number in finding.rows}
