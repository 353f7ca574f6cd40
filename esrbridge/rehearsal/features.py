"""Says in plain words what a trust goes without under a profile."""

from collections.abc import Iterator
from typing import Final, NamedTuple

from shared.esr import Profile
from shared.esr.translation.incoming import states_applications
from shared.esr.translation.mistakes import starts_with_employee_number
from shared.esr.translation.needs import is_dated
from shared.esr.translation.vocabulary import (
    ANSWER,
    ASSIGNMENT,
    COMPLETION,
    DEFINITION,
    ELEMENT,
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
    _Feature(
        (ASSIGNMENT,),
        ("organisation_id",),
        "There are no wards, so no pilot wards and no figures by ward. A staff list can supply them.",
    ),
    _Feature((ASSIGNMENT,), ("supervisor_person_id",), "There are no managers."),
    _Feature(
        (ELEMENT,),
        ("competency_type",),
        "ESR sends no requirements, so compliance needs the LMS's assignments or the trust's own rules.",
    ),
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


def list_limits(profile: Profile, *, has_post_source: bool = False) -> Iterator[str]:
    """Yield a sentence for each feature that neither a profile nor a second source of posts can offer."""
    dialect = profile.dialect
    for feature in _FEATURES:
        if has_post_source and ASSIGNMENT in feature.records:
            continue
        if dialect.list_received_facts(*feature.records).isdisjoint(feature.facts):
            yield feature.without
    yield from _list_feed_limits(profile)
    if any(map(starts_with_employee_number, dialect.list_incoming(PERSON))):
        yield "People are known by their employee number, so the line of an applicant without one fails."
    if not states_applications(dialect):
        yield "Applicants have no status, so each one whom ESR sends gets an account."
    elif "applicant_status" not in dialect.list_received_facts(*_PEOPLE):
        yield "An applicant gets an account only if an assignment shows an offer. Otherwise, set applicant_status."
    if profile.find_usable_kind("request") is None:
        yield "The bridge cannot request a full file. Order one from the ESR service desk."
    if profile.completion_kind is None:
        yield "No training is sent to ESR."
    else:
        yield from _list_sending_limits(profile)
        yield from _list_file_limits(profile.for_kind(profile.completion_kind.code))


def _list_feed_limits(profile: Profile) -> Iterator[str]:
    dialect = profile.dialect
    if profile.abilities.leaves_with_last_assignment:
        yield "Someone without any assignment stays an employee, even if ESR has deleted their last one."
    elif "actual_termination_date" not in dialect.list_received_facts(*_PEOPLE):
        yield "There are no leaving dates. Someone stays an employee until their type changes, even if their posts end."
    definitions = dialect.list_incoming(DEFINITION)
    if any(rule.list_columns("competence_id") & rule.list_columns("competence_name") for rule in definitions):
        yield "Competences are known by name, so a renamed one is new. Its deletions do not reach earlier training."
    if any(kind.is_feed and not kind.trailer for kind in profile.kinds.values()):
        yield "A file without a trailer may be loaded although it was cut short."
    full_kinds = [kind for kind in profile.kinds.values() if kind.role == "full"]
    if not all(is_dated(kind, profile.records, profile.for_kind(kind.code).names.part_names) for kind in full_kinds):
        yield "A full file without a date is not compared with the completions that ESR confirmed."


def _list_file_limits(profile: Profile) -> Iterator[str]:
    separator = profile.syntax.separator
    if "competence_name" in profile.completion_facts and separator in ",|":
        yield f"National competences with '{separator}' in their names cannot be sent. Check physical.quoting."
    if profile.names.part_names.isdisjoint({"seq", "time"}):
        yield "Only one completion file can be sent each day."


def _list_sending_limits(profile: Profile) -> Iterator[str]:
    dialect, abilities = profile.dialect, profile.abilities
    if abilities.correction in _CORRECTIONS:
        yield _CORRECTIONS[abilities.correction]
    if not abilities.can_withdraw:
        yield "ESR cannot withdraw a completion. That goes on the worklist for its administrator."
    if not abilities.detects_repeats:
        yield "A completion without an answer waits for an operator, unless abilities.detects_repeats says true."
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
