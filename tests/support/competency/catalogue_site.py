"""An LMS's catalogue, with the comparison and the answers but no database."""

from datetime import date, timedelta

from msgspec.structs import replace

from sandbox.catalogue import COMPETENCES
from services.competency.training.mappings.catalogue_changes.answers import Settlement, find_entry, settle_entry
from services.competency.training.mappings.catalogue_changes.comparison import compare_catalogue
from services.competency.training.mappings.catalogue_changes.entries import Observation
from services.competency.training.mappings.catalogue_changes.model import CatalogueMemory, Learners
from services.competency.training.mappings.validation import validate_mappings
from services.competency.training.translation.catalogue import Catalogue, Definition
from shared.config.mappings import MappingRow, MappingSet
from shared.contracts.training.catalogue import EntryAnswer
from shared.events import ListedCertification

FIRE, SAFEGUARDING, SAFEGUARDING_2, CONFLICT, GASES = "3100001", "3100002", "3100016", "3100004", "3190001"
INFECTION = "3100008"
DEFINITIONS = {
    item.competence_id: Definition(
        competence_id=item.competence_id,
        competence_name=item.name.format(vpd="999"),
        date_from=date(2015, 1, 1),
        renewal_period_frequency=str(item.months),
        renewal_period_units="Month",
    )
    for item in COMPETENCES
}
MAPPED = {
    "FIRE": (FIRE, "Fire Safety 2026"),
    "C0007": (SAFEGUARDING, "Keeping Adults Safe"),
    "GAS": (GASES, "Medical Gases"),
}
STAFF = range(40)


class Site:
    """A catalogue that has been compared once, with everyone in each mapped course."""

    def __init__(self, **old_courses):
        rows = tuple(MappingRow(competence_id=key, certification=name) for name, (key, _) in MAPPED.items())
        self.mappings = MappingSet(mappings=rows, for_esr=(GASES,))
        self.listed, self.learners, self.unmappable, self.unsettled = {}, {}, [], []
        self.memory, self.day = CatalogueMemory(), date(2026, 9, 1)
        for key, (_, name) in MAPPED.items():
            self.add(key, name, STAFF, untrained=0)
        for key, name in old_courses.items():
            self.add(key, name, STAFF, untrained=0)
        self.check()

    @property
    def catalogue(self):
        return Catalogue(DEFINITIONS, self.mappings, self.listed, unsettled=self.unsettled)

    def add(self, key, name, people=(), *, untrained=None, is_hidden=False):
        self.listed[key] = ListedCertification(
            key, name, "completion", "2 year", "1 month", id=len(self.listed) + 1, is_hidden=is_hidden
        )
        self.learners[key] = Learners(list(people), untrained=len(people) if untrained is None else untrained)

    def edit(self, key, **values):
        self.listed[key] = replace(self.listed[key], **values)

    def unassign(self, key, people=STAFF):
        self.learners[key] = Learners([person for person in STAFF if person not in people], list(people))

    def close(self, key, closing):
        if closing == "hide":
            self.edit(key, is_hidden=True)
        else:
            self.unassign(key)

    def check(self, days=1):
        """Return each change as the sorted keys of the entries that are asked about at once."""
        self.day += timedelta(days=days)
        observed = Observation(self.catalogue, self.unmappable, self.learners, self.day)
        self.unsettled, self.memory, _ = compare_catalogue(observed, self.memory)
        changes = {entry.change for entry in self.unsettled if entry.is_asked}
        return sorted([entry.key for entry in self.unsettled if entry.change == change] for change in changes)

    def find(self, key):
        return find_entry(key, self.catalogue, self.day)

    def answer(self, key, answer, *replaced, draft=None, competence=""):
        given = Settlement(EntryAnswer(answer), replaced, competence)
        settled = settle_entry(self.find(key), given, self.catalogue, draft or self.mappings, self.day)
        findings = validate_mappings(Catalogue(DEFINITIONS, settled, self.listed, unsettled=self.unsettled), self.day)
        assert [finding.message for finding in findings if finding.is_error] == []
        return settled


def describe_rows(mappings, key):
    return [
        (row.competence_id, row.direction, row.starts, row.until)
        for row in mappings.mappings
        if row.certification == key
    ]
