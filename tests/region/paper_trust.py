"""A trust that has only a catalogue and its enrolments, so that a year of changes takes seconds."""

from collections import defaultdict
from dataclasses import replace
from datetime import date

from services.competency.training.coverage.presumption import Presumption
from services.competency.training.mappings.catalogue_changes.answers import Settlement, find_entry, settle_entry
from services.competency.training.mappings.catalogue_changes.comparison import compare_catalogue
from services.competency.training.mappings.catalogue_changes.entries import Observation
from services.competency.training.mappings.catalogue_changes.model import CatalogueMemory, Learners
from services.competency.training.mappings.catalogue_changes.views import OpenChanges
from services.competency.training.mappings.validation import validate_mappings
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.unsettled import make_entry_key
from services.ingest.lms.linking import link_certifications
from shared.config.mappings import MappingRow, MappingSet
from shared.contracts.training.catalogue import EntryAnswer
from shared.errors import DecisionError
from shared.events import ListedCertification, UnmappableEntry
from shared.lms.catalogue_links import link_entries, to_entries
from tests.region import course_names, rates
from tests.region.catalogue import EVERYONE, NOBODY, Entry
from tests.support.competency.catalogue_site import DEFINITIONS

PACE = rates.Pace(entries=60, old_years=1, daily_local_changes=0.2)
STAFF = range(100)


class PaperLms:
    """What the administrators can do to a site. Its cron enrols people after the bridge has looked."""

    def __init__(self) -> None:
        self.catalogue: list[Entry] = []
        self.enrolled: dict[Entry, set[int]] = defaultdict(set)
        self.ever_enrolled: dict[Entry, set[int]] = defaultdict(set)
        for course in rates.COURSES:
            self.add(Entry(course_names.TITLES[course][0], course, (course,), audience=EVERYONE, settled_on=date.min))
        self.run_cron()

    def add(self, entry: Entry) -> Entry:
        self.catalogue.append(entry)
        entry.id = len(self.catalogue)
        entry.key = entry.idnumber
        return entry

    def rename(self, entry: Entry, name: str) -> None:
        entry.former_names.add(entry.name)
        entry.name = name

    def change_idnumber(self, entry: Entry, idnumber: str) -> None:
        entry.idnumber = idnumber

    def hide(self, entry: Entry, *, is_hidden: bool = True) -> None:
        entry.is_hidden = is_hidden

    def delete(self, entry: Entry) -> None:
        entry.is_deleted = True
        entry.audience = NOBODY
        self.enrolled[entry].clear()

    def set_audience(self, entry: Entry, audience: frozenset[int]) -> None:
        entry.audience = audience

    def assign_person(self, person: int, entry: Entry) -> None:
        self.enrolled[entry].add(person)

    def find_entry(self, name: str) -> Entry | None:
        return next((entry for entry in self.catalogue if name in (entry.name, *entry.former_names)), None)

    def run_cron(self) -> None:
        for entry in self.catalogue:
            if entry.teaches:
                self.enrolled[entry] = {person for person in STAFF if person % 2 in entry.audience}
            self.ever_enrolled[entry] |= self.enrolled[entry]


class PaperHospital:
    """What the administrators, the learning team and the count of questions need of a ``Hospital``."""

    vpd = "999"
    can_learn = is_lms_reachable = True
    exchanged_until = date.max

    def __init__(self) -> None:
        self.lms = PaperLms()
        self.today = rates.GO_LIVE
        self.changes = []

    def list_settled(self, today: date, *groups: str) -> list[int]:
        return list(STAFF)

    def list_open_accounts(self, person: int) -> list[int]:
        return [person]


class Rules:
    """Calls the bridge's rules as a night and the team's commands do, and keeps what they would store."""

    def __init__(self, hospital: PaperHospital) -> None:
        self._hospital = hospital
        rows = [MappingRow(competence_id=item.competence_id, certification=key) for key, item in rates.COURSES.items()]
        self._mappings = MappingSet(mappings=tuple(rows))
        self._memory = CatalogueMemory()
        self._links, self._unsettled, self._unmappable = [], [], []
        self._listed, self._learners = {}, {}
        self._first_passes: dict[Entry, str] = {}
        self.keys: dict[Entry, str] = {}

    @property
    def presumption(self) -> Presumption:
        return Presumption(self._build_catalogue(self._mappings), self._hospital.today)

    def run_night(self) -> None:
        lms = self._hospital.lms
        present = [entry for entry in lms.catalogue if not entry.is_deleted]
        mappable = [entry for entry in present if entry.idnumber and entry.kind == "certification"]
        listed = [_list_certification(entry) for entry in mappable]
        self._links = link_entries(self._links, to_entries(listed))
        self._listed = {item.idnumber: item for item in link_certifications(listed, self._links)}
        self.keys = {entry: make_entry_key(entry.kind, entry.id) for entry in present}
        self.keys |= dict(zip(mappable, self._listed, strict=True))
        self._unmappable = [_list_unmappable(entry) for entry in present if self.keys[entry] not in self._listed]
        gone = {key: Learners(dropped=[*item.assigned, *item.dropped]) for key, item in self._learners.items()}
        self._learners = {key: item for key, item in gone.items() if key in self._memory.mapped}
        self._learners |= {key: self._count_learners(entry) for entry, key in self.keys.items()}
        self._compare()

    def list_tasks(self) -> list[dict]:
        tasks = self._describe_changes().list_tasks()
        return [{"what": task.what, "key": task.subject, "text": task.meaning} for task in tasks]

    def list_changes(self, vpd: str) -> list[dict]:
        return [change.model_dump(mode="json") for change in self._describe_changes().describe(self._mappings)]

    def list_keys(self, vpd: str) -> dict[str, str]:
        return {item.name: key for key, item in self._listed.items()}

    def approve(self, vpd: str, hold: str) -> bool:
        return False

    def settle(self, vpd: str, answers: list[tuple[str, ...]]) -> str:
        today = self._hospital.today
        active, draft = self._build_catalogue(self._mappings), self._mappings
        for key, answer, *options in answers:
            values = defaultdict(list)
            for option, value in zip(options[::2], options[1::2], strict=True):
                values[option].append(value)
            given = Settlement(EntryAnswer(answer), values["--mapped"], "".join(values["--competence"][-1:]))
            try:
                draft = settle_entry(find_entry(key, active, today), given, active, draft, today)
            except DecisionError as error:
                return str(error)
        errors = [item.message for item in validate_mappings(self._build_catalogue(draft), today) if item.is_error]
        if not errors:
            self._mappings = draft
            self._compare()
        return "; ".join(errors)

    def _compare(self) -> None:
        catalogue = self._build_catalogue(self._mappings)
        observed = Observation(catalogue, self._unmappable, self._learners, self._hospital.today)
        self._unsettled, self._memory, _ = compare_catalogue(observed, self._memory)

    def _build_catalogue(self, mappings: MappingSet) -> Catalogue:
        return Catalogue(DEFINITIONS, mappings, self._listed, unsettled=self._unsettled)

    def _describe_changes(self) -> OpenChanges:
        names = {key: course.name for key, course in self._memory.mapped.items()}
        return OpenChanges(self._build_catalogue(self._mappings), {}, names, self._hospital.today)

    def _count_learners(self, entry: Entry) -> Learners:
        """Half of the local courses had passes before go-live. Those who are given one pass it within 80 days."""
        lms = self._hospital.lms
        enrolled = lms.enrolled[entry]
        learners = Learners(list(enrolled), list(lms.ever_enrolled[entry] - enrolled), untrained=len(enrolled))
        if entry.teaches:
            return learners
        passed = len(enrolled) * min((self._hospital.today - entry.launched_on).days, 80) // 80
        has_history = entry.id % 2 and entry.id <= PACE.entries
        if entry not in self._first_passes and (has_history or passed):
            self._first_passes[entry] = "2026-01-01" if has_history else self._hospital.today.isoformat()
        return replace(learners, untrained=len(enrolled) - passed, first_pass=self._first_passes.get(entry, ""))


def _list_certification(entry: Entry) -> ListedCertification:
    period = f"{entry.months} month"
    return ListedCertification(
        entry.idnumber, entry.name, "completion", period, "1 month", id=entry.id, is_hidden=entry.is_hidden
    )


def _list_unmappable(entry: Entry) -> UnmappableEntry:
    return UnmappableEntry(entry.kind, entry.id, entry.name, idnumber=entry.idnumber, is_hidden=entry.is_hidden)
