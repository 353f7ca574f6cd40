"""Compares a profile with what the loop needs, and names everything that is missing."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from itertools import permutations
from typing import Final

from shared.esr.specification.layout import Kind, RecordLayout, Role
from shared.esr.translation.dialect import Dialect, NameParts
from shared.esr.translation.meaning import describe_record, list_layouts
from shared.esr.translation.rules import Rule
from shared.esr.translation.vocabulary import (
    ANSWER,
    COMPLETION,
    DEFINITION,
    ELEMENT,
    ENVELOPE_FACTS,
    FROM_ESR,
    PERSON,
    SUMMARY,
    WITHDRAWAL,
)

_PERSON_IDS: Final = frozenset({"person_id", "employee_number", "assignment_number", "ni_number"})
_COMPETENCE_IDS: Final = frozenset({"competence_id", "competence_name"})
_FILE_IDS: Final = frozenset({"confirmed_file", "confirmed_number"})
_POSITIONS: Final = frozenset({"record_position", "record_line"})
_OWN_NAME_PARTS: Final = frozenset({"vpd", "kind", "date", "time", "seq"})
_RECEIPT_NAME_PARTS: Final = frozenset({"confirmed_date", "confirmed_seq"})
_GIVE_SOURCE: Final = "Give a column that name, or say under meaning where it comes from."


@dataclass(frozen=True, slots=True)
class Gap:
    """Something that the files of one role lack. Files to ESR are not written while they have a gap."""

    role: Role | None
    text: str
    remedy: str = _GIVE_SOURCE


def find_gaps(
    dialect: Dialect, kinds: Mapping[str, Kind], records: Mapping[str, RecordLayout], name_parts: NameParts
) -> list[Gap]:
    """Return every gap, each once."""
    gaps = [*_check_roles(dialect, kinds), *_check_answers(dialect, kinds), *_check_correction(dialect)]
    gaps += _check_feed_order(dialect, kinds, records, name_parts)
    for kind in kinds.values():
        if kind.flow == "esr_to_lms":
            gaps += _check_incoming_name(kind, name_parts[kind.code])
            rules = [rule for name in list_layouts(kind, dialect.incoming) for rule in dialect.incoming[name]]
            gaps += [gap for rule in rules for gap in _check_incoming_rule(kind, rule, records[rule.layout])]
        else:
            gaps += _check_outgoing_name(kind, name_parts[kind.code])
            gaps += _check_repeated_parts(kind, kinds, name_parts)
            gaps += _check_outgoing_columns(dialect, kind, records)
    for rule in dialect.list_outgoing(COMPLETION, WITHDRAWAL):
        gaps += _check_completion(dialect, rule)
    return list({gap.text: gap for gap in gaps}.values())


def _check_roles(dialect: Dialect, kinds: Mapping[str, Kind]) -> Iterator[Gap]:
    roles = [kind.role for kind in kinds.values()]
    add_kind = "Add it under kinds."
    if "full" not in roles:
        yield Gap("full", "no kind of file has the role full, and the bridge starts from a full file", add_kind)
    if "completions" in roles and "answers" not in roles:
        yield Gap("answers", "no kind of file has the role answers, so no completion would be confirmed", add_kind)
    if "answers" in roles and "completions" not in roles:
        yield Gap("completions", "no kind of file has the role completions, so nothing would be sent", add_kind)
    if roles.count("completions") > 1:
        yield Gap(None, "several kinds of file have the role completions", "Keep one. Only the first is written.")
    add_record = "List its layout under the kind's records, and give it this record under meaning."
    in_full_files = {record for kind in kinds.values() if kind.role == "full" for record in dialect.list_records(kind)}
    needed = [PERSON]
    if "completions" in roles or dialect.list_incoming(ELEMENT):
        needed += [DEFINITION, ELEMENT]
    for record in needed:
        if "full" in roles and record not in in_full_files:
            yield Gap("full", f"no full file has the record {describe_record(record)}", add_record)
    if "completions" in roles and not dialect.list_outgoing(COMPLETION):
        yield Gap("completions", "the completion file lacks the record completion", add_record)
    if "receipts" in roles and not dialect.list_outgoing(ANSWER, SUMMARY):
        yield Gap("receipts", "receipts have neither the record confirmation nor confirmation_file", add_record)


def _check_incoming_name(kind: Kind, parts: Collection[str]) -> Iterator[Gap]:
    if "date" not in parts and "seq" not in parts:
        yield Gap(kind.role, f"every {kind.code} file would have the same name", "Put {date} or {seq} in its name.")


def is_dated(kind: Kind, records: Mapping[str, RecordLayout], parts: Collection[str]) -> bool:
    """Return whether the name or the header of a kind's files says when ESR wrote them."""
    header = records[kind.header].kept_columns if kind.header else {}
    return "date" in parts or not header.keys().isdisjoint({"created", "current_run", "as_at"})


def _check_feed_order(
    dialect: Dialect, kinds: Mapping[str, Kind], records: Mapping[str, RecordLayout], name_parts: NameParts
) -> Iterator[Gap]:
    """Check that files about the same things can be put in order: all by their dates, or all by one counter."""
    feed = [kind for kind in kinds.values() if kind.is_feed]
    undated = {kind.code for kind in feed if not is_dated(kind, records, name_parts[kind.code])}
    for kind, other in permutations(feed, 2):
        shares_counter = kind.counter == other.counter
        shares_subject = dialect.list_subjects(kind) & dialect.list_subjects(other)
        is_ordered = other.code in undated if shares_counter else not shares_subject
        if kind.code in undated and not is_ordered:
            text = f"{kind.code} files have no date, so they cannot be put in order with {other.code} files"
            yield Gap(kind.role, text, "Put {date} in their name, or created in their header.")


def has_unique_name(parts: Collection[str]) -> bool:
    """Return whether the bridge can give each file of a kind a new name, however many it writes in a day."""
    return "seq" in parts or ("date" in parts and "time" in parts)


def _check_outgoing_name(kind: Kind, parts: Collection[str]) -> Iterator[Gap]:
    known = _OWN_NAME_PARTS | _RECEIPT_NAME_PARTS if kind.role == "receipts" else _OWN_NAME_PARTS
    for part in sorted(set(parts) - known):
        yield Gap(kind.role, f"the bridge has no value for {{{part}}} in the name of {kind.code}", "Write it out.")
    is_daily = kind.role == "completions" and "date" in parts
    if not (kind.role == "request" or has_unique_name(parts) or "confirmed_seq" in parts or is_daily):
        yield Gap(kind.role, f"two {kind.code} files would have the same name", "Put {seq} in the name.")


def _check_repeated_parts(receipt: Kind, kinds: Mapping[str, Kind], name_parts: NameParts) -> Iterator[Gap]:
    for part in sorted(_RECEIPT_NAME_PARTS.intersection(name_parts[receipt.code])):
        for kind in kinds.values():
            if kind.confirmed_by == receipt.code and part.removeprefix("confirmed_") not in name_parts[kind.code]:
                text = f"the name of {receipt.code} repeats {{{part}}}, which the name of {kind.code} lacks"
                yield Gap(receipt.role, text, "Use the receipt's own {date} or {seq}.")


def _check_incoming_rule(kind: Kind, rule: Rule, layout: RecordLayout) -> Iterator[Gap]:
    record = FROM_ESR.get(rule.record)
    if record is None:
        return
    known = {*rule.sources, *(name for name, fact in record.facts.items() if fact.default)}
    needs = list(record.needs)
    stated_type = rule.sources.get("competency_type")
    is_requirement = stated_type is not None and stated_type.stated_words == ["REQUIREMENT"]
    if rule.record == ELEMENT and not is_requirement:
        needs += [("person_id",), ("date_from",)]
    if "renewal_period_frequency" in known or "renewal_period_units" in known:
        needs += [("renewal_period_frequency",), ("renewal_period_units",)]
    for need in needs:
        if known.isdisjoint(need):
            yield Gap(kind.role, f"{rule.layout} lacks {' or '.join(need)}, which {describe_record(rule.record)} needs")
    for name in ("load_status", "file_status"):
        column = layout.kept_columns.get(name)
        if rule.is_routed and column and column.list and name in record.facts:
            words = record.facts[name].own_words
            if unknown := sorted(column.list.values - set(words)):
                remedy = f"Under meaning, give it values that translate them to {', '.join(words)}."
                yield Gap(kind.role, f"{name} of {rule.layout} has the unknown words {', '.join(unknown)}", remedy)


def _check_outgoing_columns(dialect: Dialect, kind: Kind, records: Mapping[str, RecordLayout]) -> Iterator[Gap]:
    remedy = "Name it after a fact, give it a source under meaning, or make it a constant with = VALUE."
    envelope = [name for name in (kind.header, kind.trailer) if name]
    rules = [rule for name in list_layouts(kind, dialect.outgoing) for rule in dialect.outgoing[name]]
    rules += [Rule(name, "") for name in envelope if name not in {rule.layout for rule in rules}]
    for rule in rules:
        filled = {*rule.sources, *(ENVELOPE_FACTS if rule.layout in envelope else ())}
        for name, column in records[rule.layout].kept_columns.items():
            if column.required and not column.constant and name not in filled:
                text = f"the bridge has no value for the mandatory column {name} of {rule.layout} in {kind.code} files"
                yield Gap(kind.role, text, remedy)


def _check_completion(dialect: Dialect, rule: Rule) -> Iterator[Gap]:
    """Check that ESR can tell what a line is about: by content, or by the ID of a record that it has."""
    facts = rule.inputs
    has_reference = "lms_reference" in facts & dialect.list_sent_facts(COMPLETION)
    if rule.record == WITHDRAWAL and (has_reference or "esr_record_id" in facts):
        return
    has_only_record = rule.record == WITHDRAWAL and dialect.abilities.renews_in_place
    needs = [] if has_only_record else [frozenset({"date_from"})]
    is_for_new = rule.applies_to({"change": "new", "change_reason": "NEW"})
    if is_for_new or facts.isdisjoint({"esr_record_id", "held_record_id", "replaces_reference"}):
        needs += [_PERSON_IDS, _COMPETENCE_IDS]
    for need in needs:
        if need.isdisjoint(facts):
            yield Gap("completions", f"{rule.layout} does not send {' or '.join(sorted(need))}")


def _check_correction(dialect: Dialect) -> Iterator[Gap]:
    abilities = dialect.abilities
    facts = {fact for rule in dialect.list_correction_rules() for fact in rule.inputs}
    needs = {
        "replace": {"replaces_reference"},
        "update": {"esr_record_id", "previous_date_from", "held_record_id"},
        "same_day": {"date_to"},
    }.get(abilities.correction)
    if abilities.correction == "update" and abilities.renews_in_place:
        needs = {"date_from"}  # the person and the competence name the only record
    if needs and needs.isdisjoint(facts):
        text = (
            f"correction is {abilities.correction}, but no layout sends a correction with {' or '.join(sorted(needs))}"
        )
        yield Gap("completions", text)
    if abilities.correction == "withdraw_and_add" and not abilities.can_withdraw:
        text = "correction is withdraw_and_add, but no layout has the record completion.delete"
        yield Gap("completions", text, "Add that layout, or set correction to none.")
    is_in_feed = dialect.has_record_ids
    is_in_answers = abilities.answer_detail == "every_record" and "esr_record_id" in dialect.list_received_facts(ANSWER)
    is_needed = abilities.correction_needs_record_id or abilities.withdrawal_needs_record_id
    if (is_needed and not (is_in_feed or is_in_answers)) or ("held_record_id" in facts and not is_in_feed):
        yield Gap("completions", "ESR wants the ID of its record, but neither its answers nor its feed give that")


def _check_answers(dialect: Dialect, kinds: Mapping[str, Kind]) -> Iterator[Gap]:
    if not any(kind.role == "answers" for kind in kinds.values()):
        return
    detail, has_summary = dialect.abilities.answer_detail, dialect.abilities.answers_have_summary
    if detail != "every_record" and not has_summary:
        remedy = "Give a summary line, or the header, the record confirmation_file under meaning."
        yield Gap("answers", f"answers are {detail}, but nothing says which file they cover", remedy)
    if detail == "file_only" and has_summary and "file_status" not in dialect.list_received_facts(SUMMARY):
        yield Gap("answers", "answers are file_only, but their summary lacks file_status")
    if detail != "file_only" and not dialect.list_incoming(ANSWER):
        yield Gap("answers", "no answer has the record confirmation", "Add its layout, or set detail to file_only.")
    sent_rules = dialect.list_outgoing(COMPLETION, WITHDRAWAL)
    for rule in dialect.list_incoming(ANSWER):
        facts = rule.sources.keys()
        by_reference = "echoed_reference" in facts and all("lms_reference" in sent.inputs for sent in sent_rules)
        by_position = facts & _POSITIONS and (has_summary or facts & _FILE_IDS)
        by_content = facts & {"person_id", "employee_number"} and facts & _COMPETENCE_IDS
        if not (by_reference or by_position or by_content):
            remedy = (
                "It needs echoed_reference, with lms_reference in everything sent; or record_position with "
                "confirmed_file or confirmed_number; or the person and the competence."
            )
            yield Gap("answers", f"{rule.layout} does not say which completion it answers", remedy)
        if "line.position" in rule.inputs and detail != "every_record":
            text = f"{rule.layout} is matched by its place, but not every record has an answer"
            yield Gap("answers", text, "Take record_position from a column.")
