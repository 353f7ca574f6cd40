"""Says in plain words what a trust goes without under a profile, and which of its columns nothing uses."""

from collections.abc import Iterator
from difflib import get_close_matches
from typing import Final, NamedTuple

from shared.esr import Profile, load_profile
from shared.esr.translation.incoming import states_applications
from shared.esr.translation.needs import Gap
from shared.esr.translation.rules import Rule
from shared.esr.translation.vocabulary import (
    ANSWER,
    ASSIGNMENT,
    COMPLETION,
    DEFINITION,
    ELEMENT,
    FROM_ESR,
    PERSON,
    PERSON_DETAIL,
    SUMMARY,
)


class _Feature(NamedTuple):
    """A feature needs any of ``facts`` from any of ``records``."""

    records: tuple[str, ...]
    facts: tuple[str, ...]
    without: str


_PEOPLE: Final = (PERSON, PERSON_DETAIL)
_FEATURES: Final = (
    _Feature(_PEOPLE, ("first_name",), "Accounts have no first name."),
    _Feature(_PEOPLE, ("office_email", "contact_email"), "Accounts have no e-mail address from ESR."),
    _Feature(_PEOPLE, ("employee_number",), "Accounts cannot be found or named by employee number."),
    _Feature(_PEOPLE, ("date_of_birth",), "Duplicate records and existing accounts cannot be matched by birth date."),
    _Feature(_PEOPLE, ("hire_date",), "The report on starters has no hire dates."),
    _Feature((ASSIGNMENT,), ("assignment_id",), "There are no jobs, and no rules or restrictions by post."),
    _Feature((ASSIGNMENT,), ("organisation_id",), "There are no wards, so no pilot wards and no figures by ward."),
    _Feature((ASSIGNMENT,), ("supervisor_person_id",), "There are no managers."),
    _Feature((ELEMENT,), ("competency_type",), "ESR sends no requirements, so compliance needs the trust's own rules."),
    _Feature(
        ("competency_element.delete",), ("competency_element_id",), "Training that is deleted in ESR still counts."
    ),
    _Feature(
        (DEFINITION,),
        ("renewal_period_frequency",),
        "ESR gives no renewal periods. Training without an expiry never expires, unless its mapping has a period.",
    ),
)
_CORRECTIONS: Final = {
    "update": "A correction can change dates, but not the competence.",
    "same_day": "A correction can change only the expiry.",
    "withdraw_and_add": "A correction is sent as a withdrawal and a new record.",
    "none": "ESR cannot correct a completion. That goes on the worklist for its administrator.",
}


def list_limits(profile: Profile) -> Iterator[str]:
    """Yield a sentence for each feature that a profile cannot offer."""
    dialect = profile.dialect
    for feature in _FEATURES:
        if dialect.list_received_facts(*feature.records).isdisjoint(feature.facts):
            yield feature.without
    if any(map(_starts_with_employee_number, dialect.list_incoming(PERSON))):
        yield "People are known by their employee number, so the line of an applicant without one fails."
    if not states_applications(dialect):
        yield "Applicants have no status, so each one whom ESR sends gets an account."
    elif "applicant_status" not in dialect.list_received_facts(*_PEOPLE):
        yield "An applicant gets an account only if an assignment shows an offer. Otherwise, set applicant_status."
    if profile.find_usable_kind("request") is None:
        yield "The bridge cannot request a full file. Order one from the ESR service desk."
    if any(kind.is_feed and not kind.trailer for kind in profile.kinds.values()):
        yield "A file without a trailer may be loaded although it was cut short."
    if profile.completion_kind is None:
        yield "No training is sent to ESR."
    else:
        yield from _list_sending_limits(profile)


def _list_sending_limits(profile: Profile) -> Iterator[str]:
    dialect, abilities = profile.dialect, profile.abilities
    if abilities.correction in _CORRECTIONS:
        yield _CORRECTIONS[abilities.correction]
    if not abilities.can_withdraw:
        yield "ESR cannot withdraw a completion. That goes on the worklist for its administrator."
    if not abilities.detects_repeats:
        yield "ESR may load a repeat twice, so a completion without an answer waits for an operator."
    if "date_to" not in profile.completion_facts:
        yield "No expiry is sent, so ESR works out its own."
    if profile.completion_facts.isdisjoint({"person_id", "applicant_number", "ni_number"}):
        yield "An applicant's training cannot be sent until they are hired."
    has_our_codes = any(
        rule.is_routed and "message_code" in rule.sources for rule in dialect.list_incoming(ANSWER, SUMMARY)
    )
    if not (dialect.messages or has_our_codes):
        yield "No rejection is classified under messages, so each one waits for an operator."
    for rule in dialect.list_outgoing(COMPLETION):
        filled = {column for other in dialect.outgoing[rule.layout] for column in other.sources}
        if empty := [name for name in profile.records[rule.layout].kept_columns if name not in filled]:
            yield f"These columns of {rule.layout} are always empty: {', '.join(empty)}."


def find_unused_columns(profile: Profile, *, routed: bool) -> Iterator[Gap]:
    """Yield each column from ESR that is read but means nothing, such as a misspelt fact or a mark for deletions."""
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
                hint = "".join(f"Did you mean {fact}? " for fact in get_close_matches(name, facts - columns.keys(), 1))
                remedy = f"{hint}Use it under meaning, or give it the use I if it changes nothing."
                yield Gap(None, f"the column {name} of {layout} has no meaning", remedy)


def _list_known_columns(rule: Rule) -> set[str]:
    """Return a record's facts, and the built-in layout's other columns, which are known to change nothing."""
    record = rule.record.replace(".delete", ".upsert")
    layouts = [layout for layout in load_profile("esr-cstf").records.values() if layout.routing == record]
    return {*FROM_ESR[record].facts, *(column.name for layout in layouts for column in layout.columns)}


def find_mixed_identities(profile: Profile) -> Iterator[Gap]:
    """Yield each layout that would give one person two IDs."""
    people = profile.dialect.list_incoming(PERSON)
    for rule in people:
        if len(rule.sources["person_id"].names) > 1 and _starts_with_employee_number(rule):
            text = f"person_id of {rule.layout} changes when an applicant is hired, who would get a second account"
            yield Gap(None, text, "Put first the column that stays the same, or use the employee number alone.")
    id_columns = {name for rule in people for name in rule.sources["person_id"].names}
    other_columns = {name for rule in people for name in rule.inputs} - id_columns
    for rule in profile.dialect.list_incoming(ELEMENT, ASSIGNMENT, PERSON_DETAIL, "person.delete", ANSWER):
        source = rule.sources.get("person_id")
        if source and source.names and set(source.names) <= other_columns:
            text = f"{rule.layout} identifies a person by {source.names[0]}, but {people[0].layout} does not"
            yield Gap(None, text, "Take person_id from the same value in every layout.")


def _starts_with_employee_number(rule: Rule) -> bool:
    identity, number = rule.sources.get("person_id"), rule.sources.get("employee_number")
    return bool(identity and number and identity.joiner is None and identity.names[:1] == number.names)
