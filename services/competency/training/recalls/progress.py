"""Works out what each side holds of a recalled record, and which lists its person is on. No I/O."""

from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass
from datetime import date

from services.competency.training.recalls.entries import RecallEntry
from services.competency.training.translation.catalogue import Catalogue, version_family
from services.competency.training.translation.recall_rulings import RecalledRecord
from shared.contracts.training.recalls import Copies, EsrCopy, LmsCopy, Presence, RecallRow, RowList

_STILL_COPIED = ("copy", "pending", "worklist")


@dataclass(frozen=True, slots=True)
class Standing:
    """What this service knows now about a record and its person."""

    name: str
    employee_number: str
    ward: str
    is_at_origin: bool
    valid_competences: Collection[str]


class ProgressReader:
    """Describes records, given the copies that ``outbound`` reports for their people."""

    def __init__(self, copies: Copies, catalogue: Catalogue, opened_on: date) -> None:
        self._catalogue = catalogue
        self._opened_on = opened_on.isoformat()
        self._left_on = copies.left_on
        self._in_esr = {(copy.person_id, copy.key): copy for copy in copies.in_esr}
        self._in_lms: dict[tuple[str, str, str], list[LmsCopy]] = defaultdict(list)
        for copy in copies.in_lms:
            self._in_lms[copy.person_id, copy.key, copy.day].append(copy)

    def describe(self, entry: RecallEntry, standing: Standing) -> RecallRow:
        """Return the row of a record."""
        record = entry.record
        sent = self._find_esr_copy(entry)
        presence: dict[str, Presence] = {"esr": sent.presence if sent else "nothing", "lms": self._look_in_lms(entry)}
        if standing.is_at_origin and presence[record.source] == "nothing":
            presence[record.source] = "origin"
        left_on = self._find_leaving_day(entry, standing, sent)
        is_recalled = entry.state == "approved"
        is_staff = entry.person_id not in self._left_on
        has_copy = any(side in _STILL_COPIED for side in presence.values())
        lacks = self._find_lost_training(record, standing) if is_recalled and is_staff else ""
        memberships: dict[RowList, bool] = {
            "all": True,
            "outstanding": is_recalled and (entry.is_due or has_copy),
            "origins": is_recalled and standing.is_at_origin and not (record.is_mapping or record.is_prior_learning),
            "untrained": bool(lacks),
            "left": bool(left_on) and entry.state in ("waiting", "approved"),
        }
        return RecallRow(
            key=entry.key,
            person_id=entry.person_id,
            name=standing.name,
            employee_number=standing.employee_number,
            ward=standing.ward,
            competence=record.competence_name,
            certification=record.certification,
            achieved_on=record.day,
            state=entry.state,
            in_esr=presence["esr"],
            in_lms=presence["lms"],
            left_on=left_on,
            lacks=lacks,
            lists=[name for name, is_member in memberships.items() if is_member],
        )

    def _find_esr_copy(self, entry: RecallEntry) -> EsrCopy | None:
        """Return the completion for ESR, unless it has since been corrected into one that is not recalled."""
        record = entry.record
        sent = self._in_esr.get((entry.person_id, record.key))
        if sent is None or record.source != "lms":
            return None
        if record.is_mapping and sent.competence_id != record.competence_id:
            return None
        if not record.is_mapping and sent.achieved_on != record.day:
            return None
        return sent

    def _look_in_lms(self, entry: RecallEntry) -> Presence:
        # Under a wrong mapping the achievement is genuine, and may rightly be evidence or another certification.
        is_genuine = entry.record.is_mapping and entry.record.source == "esr"
        for recalled in entry.record.copies:
            for copy in self._in_lms[entry.person_id, recalled.key, recalled.day]:
                if copy.certification == recalled.certification or not is_genuine:
                    return copy.presence
        return "nothing"

    def _find_leaving_day(self, entry: RecallEntry, standing: Standing, sent: EsrCopy | None) -> str:
        """Return the person's last day, if ESR may have passed the false record on to their next employer."""
        left_on = self._left_on.get(entry.person_id, "")
        if entry.record.source == "esr":
            had_record = not entry.record.is_mapping and (standing.is_at_origin or left_on <= self._opened_on)
        elif sent is None or sent.presence in ("nothing", "pending"):
            had_record = False
        else:
            had_record = not sent.withdrawn_on or left_on <= sent.withdrawn_on
        return left_on if had_record else ""

    def _find_lost_training(self, record: RecalledRecord, standing: Standing) -> str:
        """Return the competence that the record gave the person, if they have no other valid training of that kind."""
        definitions = self._catalogue.definitions
        lost = [definitions.get(record.competence_id)]
        if not record.competence_id or (record.is_mapping and record.source == "esr"):
            rows = self._catalogue.mapping_set.mappings
            lost = [self._catalogue.definition_for(row) for row in rows if row.certification == record.certification]
        families = {version_family(definition) for definition in lost if definition}
        held = {version_family(definitions[key]) for key in standing.valid_competences if key in definitions}
        if families & held:
            return ""
        return next((definition.competence_name for definition in lost if definition), "")
