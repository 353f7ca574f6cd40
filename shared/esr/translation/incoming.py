"""Translates the columns of one line from ESR into the bridge's records."""

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from shared.esr.dispensable import DISPENSABLE_FACTS, describe_left_out
from shared.esr.faults import Fault, RecordCode
from shared.esr.profile import Profile
from shared.esr.specification.syntax import END_OF_TIME
from shared.esr.translation.answers import complete_answer
from shared.esr.translation.dialect import Dialect
from shared.esr.translation.joined_ids import digest_id, find_named_id
from shared.esr.translation.rules import Rule, UnknownWordError
from shared.esr.translation.vocabulary import (
    ALSO,
    ANSWER,
    ASSIGNMENT,
    DETAILS,
    ELEMENT,
    FROM_ESR,
    LEAVES_WITH_LAST_ASSIGNMENT,
    OFFERED,
    PERSON,
    PERSON_DETAIL,
    RENEWS_IN_PLACE,
    REPLACES_EARLIER,
    SUMMARY,
    UNTRANSLATED,
    FactType,
)
from shared.formats.parsing.email_addresses import is_email_address

_SLICED_RECORDS: Final = (PERSON, ASSIGNMENT, "position.upsert")
_APPLICANT_WORDS: Final = FROM_ESR[PERSON].facts["applicant_status"].words
_RANKS: Final = {record: rank for rank, record in enumerate(FROM_ESR)}
_WHOLE_NUMBER: Final = re.compile(r"0*([0-9]{1,9})(?:\.0*)?")
_NO_END: Final = END_OF_TIME.isoformat()


class Translation(NamedTuple):
    """A message's type and fields. The type is empty if the profile has no use for the line."""

    routing: str
    fields: dict[str, str]
    faults: tuple[Fault, ...]


class LineTranslator:
    """Translates the lines of one layout."""

    def __init__(self, profile: Profile, layout: str) -> None:
        self._profile = profile
        self._layout = layout
        self._rules = profile.dialect.incoming[layout]
        self._readers = [_RecordReader(rule, profile.dialect) for rule in self._rules]
        self._conditions = [condition for rule in self._rules for condition in rule.conditions]
        self.context_names = sorted({name for rule in self._rules for name in rule.inputs if "." in name})
        """The values that it needs from the file, beside the line's columns."""

    @property
    def changes_nothing(self) -> bool:
        """Whether the columns are already the bridge's record."""
        rule = self._rules[0]
        return rule.is_routed and rule.record not in (ANSWER, SUMMARY) and not self._readers[0].constants

    def translate(self, columns: dict[str, str], faults: tuple[Fault, ...] = (), line: int = 0) -> Translation:
        """Translate a line. One with errors keeps its columns, so that it can be translated when it is replayed."""
        if self._rules[0].is_routed:
            return self._pack([(self._rules[0], self._readers[0].constants | columns)], faults)
        found = list(faults)
        has_choice = self._conditions or len(self._readers) > 1
        readers = self._select_readers(columns, found, line) if has_choice else self._readers
        if not _has_error(found):
            records = [(reader.rule, reader.read(columns, found, line)) for reader in readers if reader.rule.record]
            if not _has_error(found):
                return self._pack(records, tuple(found))
        return self._keep_columns(columns, [reader.rule for reader in readers] or self._rules, tuple(found))

    def _select_readers(self, columns: Mapping[str, str], faults: list[Fault], line: int) -> list["_RecordReader"]:
        """Return the first applicable rule for each subject, up to any rule that says to skip the rest."""
        chosen: dict[str, _RecordReader] = {}
        for reader in self._readers:
            if reader.subject not in chosen and reader.rule.applies_to(columns):
                chosen[reader.subject] = reader
                if not reader.rule.record:
                    return list(chosen.values())
        unmet = [reader.rule for reader in self._readers if reader.subject and reader.subject not in chosen]
        names = [condition.name for rule in unmet for condition in rule.conditions]
        unknown = [name for name in names if not self._is_known_word(name, columns)]
        if unknown or (names and not chosen):
            name = (unknown or names)[0]
            faults.append(Fault(RecordCode.R104, line, name, f"{name} has a value that the profile gives no meaning"))
        return list(chosen.values())

    def _is_known_word(self, name: str, columns: Mapping[str, str]) -> bool:
        conditions = [condition for condition in self._conditions if condition.name == name]
        return name not in columns or any(condition.is_negated or condition.lists(columns) for condition in conditions)

    def _pack(self, records: list[tuple[Rule, dict[str, str]]], faults: tuple[Fault, ...]) -> Translation:
        """Put a line's records into one message, so that they are stored together and have one outcome."""
        if not records:
            return Translation("", {}, faults)
        if len(records) > 1:
            records.sort(key=lambda record: _RANKS[record[0].record])
        (rule, fields), *others = records
        if rule.record in (ANSWER, SUMMARY):
            return Translation(rule.record, complete_answer(self._profile, rule, fields), faults)
        if faults and rule.record.endswith(".delete") and not rule.is_routed:
            faults = ()  # these are warnings about columns that a deletion does not use
        if others:
            fields[ALSO] = " ".join(other.record for other, _ in others)
            for other, facts in others:
                fields |= {f"{other.record}:{name}": value for name, value in facts.items()}
        return Translation(rule.record, fields, faults)

    def _keep_columns(self, columns: dict[str, str], rules: list[Rule], faults: tuple[Fault, ...]) -> Translation:
        fields = {UNTRANSLATED: self._layout, **columns}
        for rule in self._rules:
            # Searches, subject access and erasure find a dead letter by this field.
            with suppress(KeyError, UnknownWordError):
                fields.setdefault("person_id", rule.sources["person_id"].evaluate(columns))
        routing = min((rule.record for rule in rules if rule.record), key=_RANKS.__getitem__, default="")
        return Translation(routing, {name: value for name, value in fields.items() if value}, faults)


def _has_error(faults: list[Fault]) -> bool:
    return bool(faults) and not all(fault.warning for fault in faults)


class _RecordReader:
    """One rule, prepared for many lines."""

    def __init__(self, rule: Rule, dialect: Dialect) -> None:
        self.rule = rule
        self.subject = rule.subject
        record = FROM_ESR.get(rule.record)
        facts = record.facts if record else {}
        self._needs = record.needs if record else ()
        self.constants = _list_constants(rule, facts, dialect)
        sources = {name: source for name, source in rule.sources.items() if name in facts}
        self._copied = [(name, source.names[0]) for name, source in sources.items() if source.is_copy]
        self._computed = [(name, source) for name, source in sources.items() if not source.is_copy]
        self._dates = [name for name in sources if facts[name].form == "date"]
        self._checked = [(name, facts[name]) for name in sources if facts[name].words or facts[name].form == "number"]
        self._emails = [name for name in sources if name.endswith("email")]
        element_id = sources.get("competency_element_id")
        self._has_joined_id = element_id is not None and element_id.joiner is not None
        self._named_id = find_named_id(rule, dialect)

    def read(self, columns: Mapping[str, str], faults: list[Fault], line: int) -> dict[str, str]:
        """Return the record's non-empty facts, and add any errors and warnings to ``faults``."""
        facts = {name: columns[column] for name, column in self._copied if column in columns}
        for name, source in self._computed:
            try:
                if value := source.evaluate(columns):
                    facts[name] = value
            except UnknownWordError:
                faults.append(self._describe(RecordCode.R104, line, name, "is not among the values in the profile"))
        self._shorten_dates(facts)
        if self._checked or self._emails:
            self._check_values(facts, faults, line)
        facts = self.constants | facts
        if facts.get("assignment_type") == "A":
            self._check_application(facts, faults, line)
        for need in self._needs:
            if facts.keys().isdisjoint(need) and not _has_error(faults):
                faults.append(self._describe(RecordCode.R101, line, need[0], "is mandatory"))
        element_id = facts.get("competency_element_id", "")
        if element_id and (self._has_joined_id or "|" in element_id):
            facts["competency_element_id"] = digest_id(element_id)
        if self._named_id:
            with suppress(UnknownWordError):  # no achievement with such a word was loaded
                facts |= self._named_id.read_facts(columns)
        return facts

    def _shorten_dates(self, facts: dict[str, str]) -> None:
        for name in self._dates:
            day = facts.pop(name, _NO_END)[: len(_NO_END)]
            if day != _NO_END:
                facts[name] = day

    def _check_application(self, facts: dict[str, str], faults: list[Fault], line: int) -> None:
        """An assignment's status is free text, but an application's decides whether someone gets an account."""
        status = facts.pop("user_assignment_status", "").strip().lower()
        if status in _APPLICANT_WORDS:
            facts["user_assignment_status"] = _APPLICANT_WORDS[status]
        elif status and facts.get("system_assignment_status", "ACTIVE_ASSIGN") == "ACTIVE_ASSIGN":
            text = "of an applicant is not known. In the profile, translate it to OFFERED or NOT_OFFERED"
            faults.append(self._describe(RecordCode.R104, line, "user_assignment_status", text))

    def _check_values(self, facts: dict[str, str], faults: list[Fault], line: int) -> None:
        for name, fact in self._checked:
            value = facts.pop(name, "").strip().lower()
            if not value:
                continue
            if value in fact.words:
                facts[name] = fact.words[value]
            elif fact.words:
                text = f"is none of {', '.join(fact.own_words)}, and the profile does not translate it"
                faults.append(self._describe(RecordCode.R104, line, name, text))
            elif number := _WHOLE_NUMBER.fullmatch(value):
                facts[name] = number[1]
            else:
                faults.append(self._describe(RecordCode.R107, line, name, "is not a whole number"))
        for name in self._emails:
            if name in facts and not is_email_address(facts[name]):
                del facts[name]
                faults.append(self._describe(RecordCode.R112, line, name, "is not an e-mail address and was left out"))

    def _describe(self, code: RecordCode, line: int, fact: str, text: str) -> Fault:
        """Return an error that names ESR's columns, because those are what an operator sees and edits."""
        source = self.rule.sources.get(fact)
        columns = source.names if source and source.names else (fact,)
        fault = Fault(code, line, columns[0], f"{' with '.join(columns)} {text}")
        return describe_left_out(fault) if fact in DISPENSABLE_FACTS and not fault.warning else fault


def _list_constants(rule: Rule, facts: Mapping[str, FactType], dialect: Dialect) -> dict[str, str]:
    """Return what a record has unless its line says otherwise."""
    constants = {}
    for name, fact in facts.items():
        may_be_blank = not (fact.words or rule.is_routed)  # a blank word could have meant any of them
        if fact.default and (may_be_blank or name not in rule.sources):
            constants[name] = fact.default
    if rule.record in _SLICED_RECORDS and dialect.abilities.feed == "current_state":
        constants[REPLACES_EARLIER] = "Y"
    if rule.record == PERSON and not states_applications(dialect):
        constants["applicant_status"] = OFFERED  # ESR chooses the applicants that it sends
    if rule.record == PERSON and dialect.abilities.leaves_with_last_assignment:
        constants[LEAVES_WITH_LAST_ASSIGNMENT] = "Y"
    if rule.record == ELEMENT and dialect.abilities.renews_in_place:
        constants[RENEWS_IN_PLACE] = "Y"
    if rule.record == PERSON_DETAIL:
        constants[DETAILS] = " ".join(sorted(rule.sources.keys() - {"person_id"}))
    return constants


def states_applications(dialect: Dialect) -> bool:
    """Return whether any record says how far an application has come."""
    if "applicant_status" in dialect.list_received_facts(PERSON, PERSON_DETAIL):
        return True
    for rule in dialect.list_incoming(ASSIGNMENT):
        source = rule.sources.get("assignment_type")
        has_status = not rule.sources.keys().isdisjoint({"user_assignment_status", "system_assignment_status"})
        if source and has_status and (source.is_copy or "A" in source.stated_words):
            return True
    return False
