"""What the lines of one ESR interface mean, and the abilities that follow from that."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import cast, get_args

from shared.errors import ConfigurationError
from shared.esr.abilities import Abilities, AnswerDetail, Correction, Feed
from shared.esr.specification.layout import Kind, RecordLayout
from shared.esr.specification.yaml_source import Section
from shared.esr.translation.meaning import list_layouts, read_incoming_rules, read_outgoing_rules
from shared.esr.translation.messages import MessagePattern, read_messages
from shared.esr.translation.rules import Rule, UnknownWordError
from shared.esr.translation.vocabulary import ANSWER, COMPLETION, ELEMENT, PERSON, SUMMARY, WITHDRAWAL

NameParts = Mapping[str, Collection[str]]
"""The parts of each kind's file name."""


@dataclass(frozen=True, slots=True)
class Dialect:
    """The rules for each layout from ESR and to ESR."""

    incoming: Mapping[str, list[Rule]] = field(default_factory=dict)
    outgoing: Mapping[str, list[Rule]] = field(default_factory=dict)
    messages: tuple[MessagePattern, ...] = ()
    abilities: Abilities = field(default_factory=Abilities)

    @property
    def has_meaning(self) -> bool:
        """Whether any layout is translated, rather than routed as it stands."""
        return any(not rule.is_routed for rules in (*self.incoming.values(), *self.outgoing.values()) for rule in rules)

    def list_incoming(self, *records: str) -> list[Rule]:
        """Return the rules that read these records."""
        return [rule for rules in self.incoming.values() for rule in rules if rule.record in records]

    def list_outgoing(self, *records: str) -> list[Rule]:
        """Return the rules that write these records."""
        return [rule for rules in self.outgoing.values() for rule in rules if rule.record in records]

    @property
    def has_record_ids(self) -> bool:
        """Whether the feed gives achievements an ID of ESR's, rather than one that the profile joins."""
        sources = [rule.sources.get("competency_element_id") for rule in self.list_incoming(ELEMENT)]
        return any(source and source.joiner is None for source in sources)

    def list_subjects(self, kind: Kind) -> frozenset[str]:
        """Return the entities that a kind of file adds, changes or deletes."""
        return frozenset(record.removesuffix(".upsert").removesuffix(".delete") for record in self.list_records(kind))

    def list_records(self, kind: Kind) -> frozenset[str]:
        """Return the records that a kind of file from ESR can yield."""
        layouts = list_layouts(kind, self.incoming)
        return frozenset(rule.record for name in layouts for rule in self.incoming.get(name, ()) if rule.record)

    def list_received_facts(self, *records: str) -> frozenset[str]:
        """Return the facts that any layout gives for these records."""
        return frozenset(fact for rule in self.list_incoming(*records) for fact in rule.sources)

    def list_sent_facts(self, record: str) -> frozenset[str]:
        """Return the facts that any layout takes from this record."""
        return frozenset(fact for rule in self.list_outgoing(record) for fact in rule.inputs)

    def list_correction_rules(self) -> Iterator[Rule]:
        """Yield the rules that have words for a correction."""
        facts = {"change": "correction", "change_reason": "CORRECTION"}
        for rule in self.list_outgoing(COMPLETION):
            about_change = tuple(condition for condition in rule.conditions if condition.name in facts)
            try:
                for source in rule.sources.values():
                    source.evaluate(facts)
            except UnknownWordError:
                continue
            if replace(rule, conditions=about_change).applies_to(facts):
                yield rule


def read_dialect(
    profile: Section,
    kinds: Mapping[str, Kind],
    records: Mapping[str, RecordLayout],
    name_parts: NameParts,
    details: Mapping[str, AnswerDetail],
) -> Dialect:
    """Read the sections ``meaning``, ``messages`` and ``abilities``. Raises ConfigurationError."""
    meaning = profile.optional_section("meaning")
    incoming: dict[str, list[Rule]] = {}
    outgoing: dict[str, list[Rule]] = {}
    for kind in kinds.values():
        context = _list_context(kind, records, name_parts[kind.code])
        for name in list_layouts(kind, set(meaning)):
            if kind.flow == "esr_to_lms":
                incoming[name] = read_incoming_rules(meaning, name, records[name], kind, context)
            else:
                outgoing[name] = list(read_outgoing_rules(meaning, name, records[name], kind))
    for name in meaning:
        if name not in incoming and name not in outgoing:
            raise ConfigurationError(f"{meaning.place}: {name} is not among the records of any kind of file.")
    # The first rule that applies is written, so keep the order of the profile.
    outgoing = {name: outgoing[name] for name in (*meaning, *outgoing) if name in outgoing}
    dialect = Dialect(incoming, outgoing, read_messages(profile.optional_section("messages")))
    answer_details = [details[code] for code, kind in kinds.items() if kind.role == "answers"]
    detail = answer_details[0] if answer_details else "every_record"
    return replace(dialect, abilities=_read_abilities(profile.optional_section("abilities"), dialect, detail))


def _list_context(kind: Kind, records: Mapping[str, RecordLayout], name_parts: Collection[str]) -> dict[str, bool]:
    """Return the values that a line has from its file, each with whether it is a date."""
    context = {f"file.{part}": part.endswith("date") for part in (*name_parts, "kind")}
    if kind.header:
        context |= {f"header.{name}": column.is_date for name, column in records[kind.header].kept_columns.items()}
    if kind.role == "answers":
        context |= {"file.answered_name": False, "line.position": False}
    return context


def _read_abilities(section: Section, dialect: Dialect, detail: AnswerDetail) -> Abilities:
    """Return the stated abilities. The others follow from the layouts, or else are cautious."""
    section.only(
        (
            "feed",
            "skips_quiet_nights",
            "leaves_with_last_assignment",
            "renews_in_place",
            "correction",
            "detects_repeats",
        )
    )
    has_slices = "effective_start" in dialect.list_received_facts(PERSON)
    correction_facts = {fact for rule in dialect.list_correction_rules() for fact in rule.inputs}
    can_withdraw = bool(dialect.list_outgoing(WITHDRAWAL))
    likely_correction = _derive_correction(correction_facts, can_withdraw=can_withdraw)
    correction = cast("Correction", section.one_of("correction", get_args(Correction), likely_correction))
    # Profiles with our own completion record have always been resent to.
    is_our_record = any(
        rule.is_routed and {"lms_reference", "change_reason"} <= rule.inputs
        for rule in dialect.list_outgoing(COMPLETION)
    )
    is_echoed = detail == "file_only" or "echoed_reference" in dialect.list_received_facts(ANSWER)
    return Abilities(
        feed=cast("Feed", section.one_of("feed", get_args(Feed), "date_slices" if has_slices else "current_state")),
        skips_quiet_nights=section.flag("skips_quiet_nights", default=False),
        leaves_with_last_assignment=section.flag("leaves_with_last_assignment", default=False),
        renews_in_place=section.flag("renews_in_place", default=_has_one_record_each(dialect)),
        correction=correction,
        correction_needs_record_id=correction in ("replace", "update") and "esr_record_id" in correction_facts,
        can_withdraw=can_withdraw,
        withdrawal_needs_record_id="esr_record_id" in dialect.list_sent_facts(WITHDRAWAL),
        detects_repeats=section.flag("detects_repeats", default=is_our_record and is_echoed),
        answer_detail=detail,
        answers_have_summary=bool(dialect.list_incoming(SUMMARY)),
    )


def _has_one_record_each(dialect: Dialect) -> bool:
    """Return whether the layouts show that ESR keeps one record for each person and competence."""
    for rule in dialect.list_incoming(ELEMENT):
        key = rule.list_columns("competency_element_id")
        if len(key) > 1 and key <= rule.list_columns("person_id", "competence_id", "competency_name"):
            return True
    return "held_record_id" in dialect.list_sent_facts(COMPLETION)


def _derive_correction(facts: set[str], *, can_withdraw: bool) -> Correction:
    if {"lms_reference", "replaces_reference"} <= facts:
        return "replace"
    if facts & {"esr_record_id", "previous_date_from"}:
        return "update"
    return "withdraw_and_add" if can_withdraw else "none"
