"""Finds mistakes in a complete profile that would lose or invent data without any error at night."""

from collections.abc import Iterator
from contextlib import suppress
from difflib import get_close_matches
from itertools import combinations, product
from typing import Final

from shared.esr.profile import Column, Profile, load_profile
from shared.esr.translation.meaning import describe_record
from shared.esr.translation.needs import Gap
from shared.esr.translation.rules import Rule, Source, UnknownWordError
from shared.esr.translation.vocabulary import (
    ANSWER,
    ASSIGNMENT,
    COMPLETION,
    ELEMENT,
    FROM_ESR,
    PERSON,
    PERSON_DETAIL,
    WITHDRAWAL,
)

_ASSIGNMENT_ENDS: Final = ("assignment_end_date", "effective_end")
_ASSIGNMENT_STATUSES: Final = ("system_assignment_status", "user_assignment_status")
_USE_LAST_ASSIGNMENT: Final = "If only assignments show a leaver, set abilities.leaves_with_last_assignment to true."


def find_mistakes(profile: Profile) -> Iterator[Gap]:
    """Yield every mistake. Most can be judged only if the profile has no gaps."""
    yield from find_unused_columns(profile, routed=False)
    yield from _find_unreachable_rules(profile)
    if not profile.gaps:
        yield from _find_mixed_identities(profile)
        yield from _find_shared_element_ids(profile)
        yield from _find_mismatched_deletions(profile)
        yield from _find_unmarked_withdrawals(profile)
        yield from _find_missing_leavers(profile)
        yield from _find_false_leavers(profile)


def find_unused_columns(profile: Profile, *, routed: bool) -> Iterator[Gap]:
    """Yield each column from ESR that is read but means nothing, such as a misspelt fact or a flag for deletions."""
    headers = {kind.header for kind in profile.kinds.values()}
    for layout, rules in profile.dialect.incoming.items():
        used_rules = [rule for rule in rules if rule.record in FROM_ESR and rule.is_routed == routed]
        if layout in headers or not used_rules:
            continue
        facts = {fact for rule in used_rules for fact in _list_known_columns(rule)}
        used = facts | {name for rule in rules if not rule.is_routed for name in rule.inputs}
        columns = profile.records[layout].kept_columns
        for name, column in columns.items():
            if name not in used and not column.constant:
                remedy = (
                    f"{_suggest_facts(column, used_rules)}Rename it, use it under meaning, or give it the use I if "
                    "it changes nothing."
                )
                yield Gap(None, f"the column {name} of {layout} has no meaning", remedy)


def _suggest_facts(column: Column, rules: list[Rule]) -> str:
    rule = max(rules, key=lambda each: len(FROM_ESR[each.record].facts))  # not a deletion, which has only keys
    facts = FROM_ESR[rule.record].facts
    missing = [name for name in facts if name not in rule.sources and (facts[name].form == "date") == column.is_date]
    containing = [name for name in missing if column.name in name]
    likely = containing or (missing if column.is_date else get_close_matches(column.name, missing, 2))
    return f"Did you mean {' or '.join(likely)}? " if likely else ""


def _list_known_columns(rule: Rule) -> set[str]:
    """Return a record's facts, and the built-in layout's other columns, which are known to change nothing."""
    record = rule.record.replace(".delete", ".upsert")
    layouts = [layout for layout in load_profile("esr-cstf").records.values() if layout.routing == record]
    return {*FROM_ESR[record].facts, *(column.name for layout in layouts for column in layout.columns)}


def _find_mixed_identities(profile: Profile) -> Iterator[Gap]:
    """Yield each layout that would give one person two IDs."""
    people = profile.dialect.list_incoming(PERSON)
    for rule in people:
        if len(rule.sources["person_id"].names) > 1 and starts_with_employee_number(rule):
            text = f"person_id of {rule.layout} changes when an applicant is hired, who would get a second account"
            yield Gap(None, text, "Put first the column that stays the same, or use the employee number alone.")
    id_columns = {name for rule in people for name in rule.sources["person_id"].names}
    # A name such as field_4 gives only the column's place, so it means something else in each layout.
    other_columns = {name for rule in people for name in rule.inputs if not name[-1].isdigit()} - id_columns
    for rule in profile.dialect.list_incoming(ELEMENT, ASSIGNMENT, PERSON_DETAIL, "person.delete", ANSWER):
        source = rule.sources.get("person_id")
        if source and source.names and set(source.names) <= other_columns:
            text = f"{rule.layout} identifies a person by {source.names[0]}, but {people[0].layout} does not"
            yield Gap(None, text, "Take person_id from the same value in every layout, and name its columns alike.")


def starts_with_employee_number(rule: Rule) -> bool:
    """Return whether a person's ID is their employee number, if they have one."""
    identity, number = rule.sources.get("person_id"), rule.sources.get("employee_number")
    return bool(identity and number and identity.joiner is None and identity.names[:1] == number.names)


def _find_unreachable_rules(profile: Profile) -> Iterator[Gap]:
    for layout, rules in profile.dialect.incoming.items():
        for first, second in combinations(rules, 2):
            if first.subject in ("", second.subject) and set(first.conditions) <= set(second.conditions):
                text = f"the rule for {describe_record(second.record) or 'none'} in {layout} never applies"
                yield Gap(None, text, "The first rule that fits counts, so put the one with a condition first.")


def _find_shared_element_ids(profile: Profile) -> Iterator[Gap]:
    """Yield each layout in which different people's or competences' achievements would replace each other."""
    for rule in profile.dialect.list_incoming(ELEMENT):
        key = rule.list_columns("competency_element_id")
        person, competence = rule.list_columns("person_id"), rule.list_columns("competence_id", "competency_name")
        has_own_column = key - person - competence - rule.list_columns("date_from", "date_to", "certification_date")
        if person and not has_own_column and not (key & person and key & competence):
            text = f"different achievements in {rule.layout} would have the same competency_element_id"
            yield Gap(None, text, "Join the person, the competence and the date.")


def _find_mismatched_deletions(profile: Profile) -> Iterator[Gap]:
    for name, record in FROM_ESR.items():
        if not name.endswith(".delete"):
            continue
        additions = profile.dialect.list_incoming(name.replace(".delete", ".upsert"))
        for deletion in profile.dialect.list_incoming(name):
            sources = [addition.sources[record.key] for addition in additions]
            if sources and not any(_is_built_alike(deletion.sources[record.key], source) for source in sources):
                text = (
                    f"a deletion in {deletion.layout} builds its {record.key} differently, so it would delete nothing"
                )
                yield Gap(None, text, f"Join the same values in the same order as {additions[0].layout} does.")


def _is_built_alike(source: Source, other: Source) -> bool:
    if source.joiner != other.joiner:
        return False
    common = set(source.names) & set(other.names)
    is_in_order = all(source.names.index(name) == other.names.index(name) for name in common)
    return source.joiner is None or (len(source.names) == len(other.names) and is_in_order)


def _find_unmarked_withdrawals(profile: Profile) -> Iterator[Gap]:
    dialect = profile.dialect
    for load, withdrawal in product(dialect.list_outgoing(COMPLETION), dialect.list_outgoing(WITHDRAWAL)):
        fixed = _list_fixed_values(withdrawal, "withdrawal")
        if load.layout == withdrawal.layout and fixed in (
            _list_fixed_values(load, "new"),
            _list_fixed_values(load, "correction"),
        ):
            text = f"a withdrawal in {load.layout} looks like training, which ESR would load"
            yield Gap("completions", text, "Give a column another word for the change withdrawal.")


def _list_fixed_values(rule: Rule, change: str) -> dict[str, str]:
    """Return the columns that show a kind of change, whatever the training."""
    facts = {"change": change, "change_reason": change.upper()}
    with suppress(UnknownWordError):
        if rule.applies_to(facts):
            return {column: source.evaluate(facts) for column, source in rule.sources.items()}
    return {"not written": change}


def _find_missing_leavers(profile: Profile) -> Iterator[Gap]:
    rules = profile.dialect.list_incoming(PERSON, PERSON_DETAIL)
    types = [rule.sources["system_person_type"] for rule in rules if "system_person_type" in rule.sources]
    has_type = any(
        (source.names and not source.translates_words) or "EX_EMP" in map(str.upper, source.stated_words)
        for source in types
    )
    has_date = any("actual_termination_date" in rule.sources for rule in rules)
    ends = profile.dialect.list_received_facts(ASSIGNMENT) & {*_ASSIGNMENT_ENDS, *_ASSIGNMENT_STATUSES}
    if profile.abilities.leaves_with_last_assignment:
        if not ends:
            text = "people leave with their last assignment, but nothing says that an assignment has ended"
            yield Gap(None, text, "Give an assignment its assignment_end_date or its status.")
    elif not (has_type or has_date or profile.dialect.list_incoming("person.delete")):
        remedy = f"Give a person actual_termination_date, or a word for the type EX_EMP. {_USE_LAST_ASSIGNMENT}"
        yield Gap(None, "nothing says that someone has left, so a leaver would keep their account", remedy)


def _find_false_leavers(profile: Profile) -> Iterator[Gap]:
    for post, detail in product(
        profile.dialect.list_incoming(ASSIGNMENT), profile.dialect.list_incoming(PERSON_DETAIL)
    ):
        shared_columns = post.list_columns(*_ASSIGNMENT_ENDS) & detail.list_columns("actual_termination_date")
        if post.layout == detail.layout and shared_columns:
            text = f"the end of one assignment in {post.layout} would suspend someone who has another"
            yield Gap(None, text, f"Remove actual_termination_date there. {_USE_LAST_ASSIGNMENT}")
