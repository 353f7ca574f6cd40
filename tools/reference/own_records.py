"""Generates the reference for the records, facts and reasons that a profile can name."""

from collections.abc import Mapping
from typing import Final

from shared.esr.translation.meaning import describe_record
from shared.esr.translation.messages import REASONS
from shared.esr.translation.vocabulary import COMPLETION, FROM_ESR, PERSON_DETAIL, TO_ESR, FactType

_INTRODUCTION: Final = """## The bridge's records

A profile's [meaning](profiles.md#what-each-layout-means) names these records and facts. A record
from the feed also has a deletion, such as `person.delete`, which needs only its first fact. `person.detail` has a
person's facts, except `last_name` and the effective dates. Receipts have the facts of `confirmation` and
`confirmation_file`.
"""
_NOTES: Final = {
    "actual_termination_date": "the last day of employment",
    "contact_email": "a home address, used if there is no `office_email`",
    "user_assignment_status": "ESR's text, such as `Maternity`; for an applicant, a word of `applicant_status`",
    "job_name": "the staff group and role, with a vertical bar between them",
    "competency_type": "an achievement also needs `person_id` and `date_from`",
    "change": "a resend repeats the original's",
    "lms_reference": "ours, of 15 or 16 characters",
    "replaces_reference": "our reference of the record that is corrected",
    "esr_record_id": "ESR's ID of the record that was loaded, or is corrected or withdrawn",
    "held_record_id": "ESR's ID of the person's newest record of this competence, for an ESR that renews in place",
    "previous_date_from": "this and the other `previous_` facts describe the record that is corrected",
    "record_position": "the place among the completion file's records, from 1",
}


def describe_own_records() -> list[str]:
    """Return the lines of both sections."""
    lines = [_INTRODUCTION]
    for name, record in FROM_ESR.items():
        if name != PERSON_DETAIL and not name.endswith(".delete"):
            needs = [need for need in record.needs if not record.facts[need[0]].default]
            needed = ", ".join(" or ".join(f"`{fact}`" for fact in need) for need in needs)
            lines += [f"**`{describe_record(name)}`** needs {needed}.", "", *_list_facts(record.facts)]
    lines += [
        "**`completion`** and **`completion.delete`** go to ESR. `date_of_birth` and `ni_number` are sent only if",
        "their column is mandatory, or is named under `columns`.",
        "",
        *_list_facts(TO_ESR[COMPLETION]),
        "## Reasons for a rejection",
        "",
        "| Under `messages` | Code | Meaning |",
        "|---|---|---|",
    ]
    return [*lines, *(f"| `{reason}` | {code} | {code.meaning} |" for reason, code in REASONS.items()), ""]


def _list_facts(facts: Mapping[str, FactType]) -> list[str]:
    names_by_content: dict[str, list[str]] = {}
    for name, fact in facts.items():
        content = ", ".join(_describe_word(fact, word) for word in fact.own_words) or fact.form
        default = fact.default and f"by default `{fact.default}`"
        description = "; ".join(filter(None, (content, default, _NOTES.get(name))))
        names_by_content.setdefault(description, []).append(f"`{name}`")
    rows = [f"| {', '.join(names)} | {content} |" for content, names in names_by_content.items()]
    return ["| Facts | Content |", "|---|---|", *rows, ""]


def _describe_word(fact: FactType, word: str) -> str:
    synonyms = [synonym for synonym, own in fact.words.items() if own == word and synonym != word.lower()]
    return f"`{word}` ({', '.join(synonyms)})" if synonyms else f"`{word}`"
