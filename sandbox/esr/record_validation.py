"""Validates a completion record as ESR does: field rules (R1xx) first, then business rules (B2xx).

The rules are implemented independently of the product, from the file format. Messages contain only column names and
ids. Not modelled: B210 (rating scales) and B212 (organisations without a declaration of alignment).
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

from sandbox.esr.format import add_months, format_day, format_timestamp, is_timestamp, parse_day, parse_fields
from sandbox.esr.hr import add_achievement
from sandbox.esr.ledger import Ledger, LoadedReference, RecordValues

# Maximum length of each text column. Dates are validated separately.
_MAX_LENGTHS: Final = {
    "lms_reference": 50,
    "vpd_code": 3,
    "person_id": 30,
    "employee_number": 30,
    "applicant_number": 30,
    "assignment_number": 30,
    "last_name": 150,
    "competence_id": 30,
    "competence_name": 700,
    "proficiency_level": 80,
    "certification_method": 80,
    "source_course": 100,
    "change_reason": 12,
    "replaces_reference": 50,
    "unused_1": 240,
    "unused_2": 240,
    "unused_3": 240,
}
_MANDATORY: Final = (
    "lms_reference",
    "vpd_code",
    "person_id",
    "last_name",
    "competence_id",
    "competence_name",
    "date_from",
    "change_reason",
    "last_update",
)
_DATES: Final = ("date_of_birth", "date_from", "date_to", "certification_date", "next_certification_date")
_COPIED: Final = ("proficiency_level", "certification_date", "certification_method", "next_certification_date")

ACCEPTS_EARLIER_TRAINING: Final = "accepts_earlier_training"
"""A ledger setting. Whether ESR loads training dated before a record's first assignment is not published."""

REJECTS_LEAVERS: Final = "rejects_leavers"
"""A ledger setting. It makes B211 an error instead of a warning, once the person's last day has passed."""


@dataclass(frozen=True, slots=True)
class RecordResult:
    """The confirmation for one record. ``code`` is empty if there is no error or warning."""

    status: str = "SUCCESS"
    kind: str = ""
    code: str = ""
    text: str = ""
    person_id: str = ""
    element_id: str = ""


def _fail(code: str, text: str) -> RecordResult:
    return RecordResult("FAIL", "ERROR", code, text)


def _warn(code: str, text: str, element_id: str) -> RecordResult:
    return RecordResult("SUCCESS", "WARNING", code, text, element_id=element_id)


class RecordLoader:
    """Validates and loads the records of one completion file, in one ledger transaction."""

    def __init__(self, ledger: Ledger, vpd: str, now: datetime) -> None:
        self._ledger = ledger
        self._vpd = vpd
        self._now = now

    def load_record(self, fields: list[str]) -> RecordResult:
        """Validate one record, store its achievement if it is valid, and return the result."""
        if fields[0] == "TCA":
            return self._process_completion(parse_fields(fields))
        if fields[0] == "TCD":
            return self._process_withdrawal(fields[1])
        # Deliberately strict so that senders notice unknown record types, although the real ESR may only warn.
        return _fail("R105", "Record type not known")

    def _process_completion(self, record: RecordValues) -> RecordResult:
        previous = self._ledger.get_reference(record["lms_reference"])
        result = _check_fields(record, self._vpd)
        if result is None:
            result = self._process_new_reference(record) if previous is None else _check_repeat(record, previous)
        return replace(result, person_id=record["person_id"])

    def _process_new_reference(self, record: RecordValues) -> RecordResult:
        rules: tuple[Callable[[RecordValues], RecordResult | None], ...] = (
            self._check_person,
            self._check_competence,
            self._check_dates,
            self._check_original,
            self._check_duplicate,
            self._check_scope,
        )
        for rule in rules:
            if result := rule(record):
                return result
        return self._load(record)

    def _check_person(self, record: RecordValues) -> RecordResult | None:
        person = self._ledger.get_latest("PRA", record["person_id"])
        if person is None:
            return _fail("B201", f"Person ID {record['person_id']} is not known to the receiver")
        if person["last_name"].casefold() != record["last_name"].casefold():
            return _fail("B202", "Last name does not match the name held for this person")
        return None

    def _check_competence(self, record: RecordValues) -> RecordResult | None:
        competence = self._ledger.get_latest("CDA", record["competence_id"])
        if competence is None:
            return _fail("B204", "Competence ID not known in this VPD")
        ended = bool(competence.get("date_to")) and competence["date_to"] < record["date_from"]
        if ended or competence["competence_name"] != record["competence_name"]:
            return _fail("B205", "Competence name does not match the ID, or the competence has ended")
        return None

    def _check_dates(self, record: RecordValues) -> RecordResult | None:
        if record["date_from"] > format_day(self._now.date()):
            return _fail("B206", "Date achieved is in the future")
        if record["date_to"] and record["date_to"] < record["date_from"]:
            return _fail("B207", "Expiry is before the date achieved")
        return None

    def _check_original(self, record: RecordValues) -> RecordResult | None:
        if record["change_reason"] != "CORRECTION":
            return None
        original = self._ledger.get_reference(record["replaces_reference"])
        if original is None or not original.loaded:
            return _fail("B213", "No completion with this reference has been loaded")
        return None

    def _check_duplicate(self, record: RecordValues) -> RecordResult | None:
        if record["change_reason"] == "CORRECTION":
            return None
        until = self._expiry(record)
        for achievement in self._existing_achievements(record):
            if achievement["date_from"] == record["date_from"] and achievement.get("date_to", "") == until:
                return _duplicate_warning(achievement["competency_element_id"])
        newer = [
            achievement
            for achievement in self._existing_achievements(record)
            if achievement["date_from"] > record["date_from"]
        ]
        if newer:
            newest = max(newer, key=lambda achievement: achievement["date_from"])
            text = "A newer achievement is held; not overwritten"
            return _warn("B209", text, newest["competency_element_id"])
        return None

    def _check_scope(self, record: RecordValues) -> RecordResult | None:
        if self._has_left(record["person_id"]):
            return self._check_leaver(record["person_id"])
        accepts_earlier = bool(self._ledger.get_setting(ACCEPTS_EARLIER_TRAINING))
        for slice_ in self._ledger.list_for_person("ASA", record["person_id"]):
            in_scope = slice_["system_assignment_status"] not in {"ACTIVE_APL", "TERM_ASSIGN"}
            has_begun = accepts_earlier or slice_["effective_start"] <= record["date_from"]
            if in_scope and has_begun and record["date_from"] <= slice_["effective_end"]:
                return None
        return _fail("B203", f"No assignment or application in scope on {record['date_from']}")

    def _check_leaver(self, person_id: str) -> RecordResult | None:
        person = self._ledger.get_latest("PRA", person_id) or {}
        is_gone = person.get("actual_termination_date", "") < format_day(self._now.date())
        if is_gone and self._ledger.get_setting(REJECTS_LEAVERS):
            return _fail("B211", "Person has left")
        return None

    def _load(self, record: RecordValues) -> RecordResult:
        """Store the achievement under a new element id. A correction replaces the original."""
        if record["change_reason"] == "CORRECTION":
            self._remove_achievement(record["replaces_reference"])
        values = {
            "competency_name": record["competence_name"],
            "competence_id": record["competence_id"],
            "date_from": record["date_from"],
            "date_to": self._expiry(record),
            "last_update": format_timestamp(self._now),
            **{name: record[name] for name in _COPIED},
        }
        element_id = add_achievement(self._ledger, self._vpd, record["person_id"], values)
        self._ledger.save_reference(
            LoadedReference(record["lms_reference"], record["person_id"], element_id, _claim_key(record), loaded=True)
        )
        if self._has_left(record["person_id"]):
            return _warn("B211", "Person has left", element_id)
        return RecordResult(element_id=element_id)

    def _process_withdrawal(self, lms_reference: str) -> RecordResult:
        previous = self._ledger.get_reference(lms_reference)
        if previous is None or not previous.loaded:
            return _fail("B213", "No completion with this reference has been loaded")
        self._remove_achievement(lms_reference)
        return RecordResult(person_id=previous.person_id, element_id=previous.element_id)

    def _remove_achievement(self, lms_reference: str) -> None:
        previous = self._ledger.get_reference(lms_reference)
        if previous is not None:
            self._ledger.remove("CMA", previous.element_id)
            self._ledger.save_reference(replace(previous, loaded=False))

    def _existing_achievements(self, record: RecordValues) -> list[RecordValues]:
        achievements = self._ledger.list_for_person("CMA", record["person_id"])
        return [
            achievement for achievement in achievements if achievement.get("competence_id") == record["competence_id"]
        ]

    def _has_left(self, person_id: str) -> bool:
        person = self._ledger.get_latest("PRA", person_id) or {}
        return person.get("system_person_type", "").startswith("EX_")

    def _expiry(self, record: Mapping[str, str]) -> str:
        """Return the sender's expiry date, defaulting to the achievement date plus the renewal period."""
        competence = self._ledger.get_latest("CDA", record["competence_id"]) or {}
        achieved, years = parse_day(record["date_from"]), competence.get("renewal_period_frequency", "")
        if record["date_to"] or achieved is None or not years:
            return record["date_to"]
        return format_day(add_months(achieved, 12 * int(years)))


def _claim_key(record: Mapping[str, str]) -> str:
    return "|".join((record["person_id"], record["competence_id"], record["date_from"]))


def _check_repeat(record: Mapping[str, str], previous: LoadedReference) -> RecordResult:
    """Handle a reference that was loaded before: confirm an identical record and reject any other."""
    if previous.loaded and previous.claim == _claim_key(record) and record["change_reason"] != "CORRECTION":
        return _duplicate_warning(previous.element_id)
    return _fail("R104", "change_reason value is not in the list for a reference that was used before")


def _duplicate_warning(element_id: str) -> RecordResult:
    return _warn("B208", "Already held with the same dates; no change made", element_id)


def _check_fields(record: Mapping[str, str], vpd: str) -> RecordResult | None:
    """Return a failure for the first field that is missing, too long, a bad date or not an allowed value."""
    for name in _missing_fields(record):
        return _fail("R101", f"{name} is mandatory")
    for name, max_length in _MAX_LENGTHS.items():
        if len(record[name]) > max_length:
            return _fail("R102", f"{name} is longer than {max_length}")
    for name in _DATES:
        if record[name] and parse_day(record[name]) is None:
            return _fail("R103", f"{name} is not a valid date")
    if not is_timestamp(record["last_update"]):
        return _fail("R103", "last_update is not a valid date")
    return _check_value_lists(record, vpd)


def _missing_fields(record: Mapping[str, str]) -> list[str]:
    missing = [name for name in _MANDATORY if not record[name]]
    if not record["employee_number"] and not record["applicant_number"]:
        missing.append("employee_number")
    if record["change_reason"] == "CORRECTION" and not record["replaces_reference"]:
        missing.append("replaces_reference")
    return missing


def _check_value_lists(record: Mapping[str, str], vpd: str) -> RecordResult | None:
    if record["vpd_code"] != vpd:
        return _fail("R104", "vpd_code value is not in the list")
    if record["change_reason"] not in {"NEW", "CORRECTION", "RESEND"}:
        return _fail("R104", "change_reason value is not in the list")
    return None
