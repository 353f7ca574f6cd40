"""Spells one of the bridge's records as a line for ESR."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from shared.esr.faults import Fault, RecordCode
from shared.esr.profile import Profile
from shared.esr.specification.layout import Column, Kind
from shared.esr.specification.syntax import Syntax
from shared.esr.translation.meaning import describe_record
from shared.esr.translation.rules import Rule, Source, UnknownWordError
from shared.esr.translation.vocabulary import ENVELOPE_FACTS
from shared.formats.parsing.transliteration import transliterate

_FREE_TEXTS: Final = ("certification_method", "source_course")
"""ESR does not match on them, so they are safe to transliterate."""
_REMARKS: Final = ("message_text", "echoed_reference")
"""Facts of a receipt that may be cut short."""
_DATE_LENGTH: Final = len("2026-03-02")


@dataclass(frozen=True, slots=True)
class OutgoingLine:
    """A layout and its non-empty columns. It can be written unless it has ``faults``, which name the bridge's facts."""

    layout: str
    columns: dict[str, str] = field(default_factory=dict)
    faults: tuple[Fault, ...] = ()


def spell_record(profile: Profile, kind: Kind, record: str, facts: Mapping[str, str]) -> OutgoingLine:
    """Return the line that the first applicable rule makes of a record."""
    rules = [rule for rule in profile.dialect.list_outgoing(record) if rule.layout in (*kind.records, kind.header)]
    rule = next((rule for rule in rules if rule.applies_to(facts)), None)
    if rule is None:
        text = f"The profile has no layout for this {describe_record(record)}"
        line = OutgoingLine("", faults=(Fault(RecordCode.R110, 0, None, text),))
    else:
        line = _apply_rule(profile.for_kind(kind.code), rule, facts, is_header=rule.layout == kind.header)
    if line.faults and facts.get("change_reason") == "RESEND":
        # An ESR without a word for a resend gets the original again.
        return spell_record(profile, kind, record, {**facts, "change_reason": facts.get("change", "new").upper()})
    return line


def _apply_rule(profile: Profile, rule: Rule, facts: Mapping[str, str], *, is_header: bool) -> OutgoingLine:
    syntax, row = profile.syntax, profile.rows[rule.layout]
    facts = dict(facts)
    for name in _FREE_TEXTS:
        facts[name] = transliterate(facts.get(name, ""), syntax.encoding).replace(syntax.separator, "-").strip()
    columns: dict[str, str] = {}
    for column in row.layout.columns:
        source = rule.sources.get(column.name)
        if source is None:
            continue
        try:
            value = facts.get(source.names[0], "") if source.is_copy else source.evaluate(facts)
        except UnknownWordError:
            text = f"{column.name} of {rule.layout} has no word for this {source.names[0]}"
            return OutgoingLine(rule.layout, faults=(Fault(RecordCode.R104, 0, source.names[0], text),))
        if source.names and source.names[0] in _REMARKS:
            value = value[: column.length].strip()
        if value:
            columns[column.name] = fit_value(syntax, column, value)
    errors = [fault for fault in row.check(columns) if not fault.warning]
    if is_header:
        errors = [fault for fault in errors if fault.column not in ENVELOPE_FACTS]
    return OutgoingLine(rule.layout, columns, tuple(_name_fact(fault, rule) for fault in errors))


def fit_value(syntax: Syntax, column: Column, value: str) -> str:
    """Return a value with the precision of a date column, or the leading zeros of a fixed-width number."""
    if column.type == "L" and value.isdecimal():
        return value.zfill(column.length)
    if column.type == "D":
        return value[:_DATE_LENGTH]
    if column.type == "T" and len(value) == _DATE_LENGTH:
        return f"{value}T00:00:00"
    if column.is_date and "SS" not in syntax.timestamps.pattern and len(value) > _DATE_LENGTH:
        return f"{value[:-2]}00"
    return value


def _name_fact(fault: Fault, rule: Rule) -> Fault:
    names = rule.sources.get(fault.column or "", Source()).names
    return replace(fault, column=names[0]) if names else fault
