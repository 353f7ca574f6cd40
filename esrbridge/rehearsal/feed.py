"""The part of the story that comes from ESR. The services' own rules decide what its files mean."""

from datetime import timedelta
from typing import Final

import msgspec

from esrbridge.rehearsal.sample_files import RehearsalError, Sample, SampleExchange, Subject
from esrbridge.rehearsal.sample_lines import Facts
from services.competency.training.derivation import record_parsing as training
from services.competency.training.translation.domain import Catalogue, Definition, decide
from services.people import record_parsing as people
from services.people.derivation.result import DerivationRules
from services.people.domain import derive_person
from shared import records
from shared.esr.translation.vocabulary import ASSIGNMENT, DEFINITION, ELEMENT, FROM_ESR, PERSON, PERSON_DETAIL
from shared.events import Person
from shared.facts import Fact

_SINCE: Final = "2020-04-01"
_POST: Final = {
    "position_id": "3001", "position_name": "Staff Nurse", "organisation_id": "4001", "organisation_name": "Ward 1",
    "location_id": "5001", "effective_from": _SINCE,
}  # fmt: skip
_PERSON: Final = {
    "person_id": "9001", "title": "Ms.", "first_name": "Fern", "middle_names": "Ivy", "last_name": "Sampleton",
    "date_of_birth": "1990-05-17", "ni_number": "QQ123456A", "office_email": "fern@trust.example",
    "contact_email": "fern@home.example", "applicant_number": "7001", "assignment_id": "2001",
    "primary_assignment": "Y", **_POST,
}  # fmt: skip
_APPLICANT: Final = {
    "effective_start": "2026-02-16", "system_person_type": "APL", "user_person_type": "Applicant",
    "applicant_status": "Offer Accepted", "assignment_type": "A", "system_assignment_status": "ACCEPTED",
    "user_assignment_status": "Offer Accepted",
}  # fmt: skip
_EMPLOYEE: Final = {
    "effective_start": "2026-03-03", "hire_date": "2026-03-03", "system_person_type": "EMP",
    "user_person_type": "Employee", "employee_number": "20009001", "assignment_number": "20009001",
    "assignment_type": "E", "system_assignment_status": "ACTIVE_ASSIGN", "user_assignment_status": "Active Assignment",
}  # fmt: skip
_DEFINITION: Final = {
    "competence_id": "6001", "competence_name": "NHS|CSTF|Fire Safety - 2 Years|", "date_from": _SINCE,
    "renewal_period_frequency": "2", "renewal_period_units": "Year",
}  # fmt: skip
_ACHIEVEMENT: Final = {
    "competency_element_id": "8001", "competency_type": "PERSONAL", "competency_status": "ACHIEVED",
    "date_from": "2024-06-14", "date_to": "2026-06-14",
}  # fmt: skip
_POST_RECORDS: Final = ("organisation.upsert", "location.upsert", "position.upsert")
_ELEMENT_ID: Final = "competency_element_id"


class FeedStory:
    """One person who applies, is hired and leaves. Each step returns what happened, or raises RehearsalError."""

    def __init__(self, exchange: SampleExchange) -> None:
        self._exchange = exchange
        self._full_kinds = exchange.list_kinds("full")
        self._later_kinds = [*exchange.list_kinds("changes"), *self._full_kinds]
        self._facts: dict[tuple[str, ...], Fact] = {}
        self._person_id = _PERSON["person_id"]
        self._training: dict[str, Facts] = {}

    @property
    def person(self) -> Person:
        """The person as the bridge knows them tonight."""
        facts = [fact for fact in self._facts.values() if fact.owner == self._person_id]
        rules = DerivationRules(publish_ni_number=True)
        return derive_person(self._person_id, facts, self._exchange.now.date(), rules=rules).person

    @property
    def definitions(self) -> dict[str, Definition]:
        """The competences that the bridge knows."""
        facts = [fact for fact in self._facts.values() if fact.entity == "competence"]
        return {fact.key: msgspec.convert(fact.data, Definition) for fact in facts}

    def hire(self) -> str:
        """Send an applicant with their training in a full file, and then the hire."""
        samples = self._describe_person(_APPLICANT, is_full=True)
        self._apply([*samples, *self._describe_training()])
        was_applicant = self.person.state == "applicant"
        if self._training and not self._has_training():
            raise RehearsalError("an achievement does not count. Check its type and status, and the IDs that it uses")
        self._exchange.start_next_night()
        self._apply(self._describe_person(_EMPLOYEE))
        if self.person.state != "employee":
            raise RehearsalError("nobody becomes an employee. Check the words of system_person_type")
        if was_applicant:
            return "an applicant gets a temporary account, and the hire makes it permanent"
        return "an employee gets an account, but the profile has no words for an applicant with an offer"

    def leave(self) -> str:
        """Delete the achievement, and end the employment in the first way that the profile has."""
        self._exchange.start_next_night()
        self._delete_training()
        today = self._exchange.now.date()
        last_day = (today - timedelta(days=1)).isoformat()
        left = _EMPLOYEE | {"actual_termination_date": last_day}
        ended = {"system_person_type": "EX_EMP", "user_person_type": "Ex-employee", "effective_start": str(today)}
        ended |= {"system_assignment_status": "TERM_ASSIGN", "user_assignment_status": "Terminated"}
        ways = [left | ended, left]
        if self._exchange.profile.abilities.leaves_with_last_assignment:
            ways.insert(0, left | {"assignment_end_date": last_day, "effective_end": last_day})
        for facts in ways:
            self._apply(self._describe_person(facts))
            if self.person.state == "leaver":
                return "the account is suspended after the last day"
            self._exchange.start_next_night()
        if self._exchange.profile.dialect.list_incoming("person.delete"):
            return "nothing says that someone has left, so an account is suspended only when ESR deletes the person"
        raise RehearsalError("a leaver keeps their account. Give a person actual_termination_date, or the type EX_EMP")

    def _describe_person(self, changes: Facts, *, is_full: bool = False) -> list[Sample]:
        kinds = self._full_kinds if is_full else self._later_kinds
        samples: list[Sample] = []
        for record in (PERSON, ASSIGNMENT, PERSON_DETAIL, *(_POST_RECORDS if is_full else ())):
            facts = {**_PERSON, **changes, "person_id": self._person_id}
            subject = dict.fromkeys((PERSON, ASSIGNMENT, PERSON_DETAIL, *_POST_RECORDS), facts)
            for sample in self._exchange.invent(kinds, record, subject):
                if _adds_something(sample, samples, facts):
                    samples.append(sample)
            if not samples:
                raise RehearsalError("no line is read as a person. Check the conditions")
            self._person_id = samples[0].facts["person_id"]
        return samples

    def _describe_training(self) -> list[Sample]:
        dialect = self._exchange.profile.dialect
        if not dialect.list_incoming(ELEMENT):
            return []
        separators = {self._exchange.profile.for_kind(code).syntax.separator for code in self._exchange.profile.kinds}
        name = "Fire Safety" if "|" in separators else _DEFINITION["competence_name"]
        achievement = {**_ACHIEVEMENT, "person_id": self._person_id}
        definition = self._invent_one(
            DEFINITION, {DEFINITION: _DEFINITION | {"competence_name": name}, ELEMENT: achievement}
        )
        achievement["competence_id"] = definition.facts["competence_id"]
        achievement["competency_name"] = definition.facts["competence_name"]
        self._training = {DEFINITION: definition.facts, ELEMENT: achievement}
        element = self._invent_one(ELEMENT, self._training)
        achievement[_ELEMENT_ID] = element.line.join(element.rule.sources[_ELEMENT_ID])
        return [element] if DEFINITION in element.records else [definition, element]

    def _invent_one(self, record: str, subject: Subject) -> Sample:
        samples = self._exchange.invent(self._full_kinds, record, subject)
        if not samples:
            raise RehearsalError(f"no line of a full file is read as {record}. Check the conditions")
        return samples[0]

    def _delete_training(self) -> None:
        record = "competency_element.delete"
        if not (self._training and self._exchange.profile.dialect.list_incoming(record)):
            return
        subject = self._training | {record: self._training[ELEMENT]}
        self._apply(self._exchange.invent(self._later_kinds, record, subject)[:1])
        if self._has_training():
            raise RehearsalError(
                f"training that ESR deletes still counts. Put the deletion's rule first, with the same {_ELEMENT_ID}"
            )
        self._exchange.start_next_night()

    def _has_training(self) -> bool:
        facts = [fact for fact in self._facts.values() if fact.owner == self._person_id]
        elements = [fact for fact in facts if fact.entity == "competency_element"]
        decisions = decide(True, elements, Catalogue(self.definitions), {})
        return any(decision.achieved_on for decision in decisions.values())

    def _apply(self, samples: list[Sample]) -> None:
        for message in self._exchange.receive(samples):
            service = people if FROM_ESR[message.type].service == "people" else training
            batch = records.sort_out([message], service.parse_fact, service.parse_deletion)
            for _, error in batch.faulty:
                raise RehearsalError(error.sentence)
            self._facts |= {fact.identity: fact for _, fact in batch.facts}
            for _, deletion in batch.deletions:
                self._facts.pop((deletion.vpd, deletion.entity, deletion.key, ""), None)


def _adds_something(sample: Sample, earlier: list[Sample], facts: Facts) -> bool:
    """Return whether a line has a record that is still missing, or further details that are true of the person."""
    if sample.rule.record != PERSON_DETAIL:
        return all(sample.rule.record not in other.records for other in earlier)
    details = sample.rule.sources.keys() - {"person_id"}
    is_same_type = sample.facts.get("system_person_type") in (None, facts["system_person_type"])
    is_new = all(other.line.layout != sample.line.layout for other in earlier)
    return is_new and is_same_type and not details.isdisjoint(facts)
