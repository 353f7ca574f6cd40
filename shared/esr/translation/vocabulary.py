"""The bridge's own records: the facts that the services read from ESR, and those that they can send to it."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, Literal

PERSON: Final = "person.upsert"
PERSON_DETAIL: Final = "person.detail"
ASSIGNMENT: Final = "assignment.upsert"
POST: Final = "post.upsert"
"""An assignment from a second source, which names people by number and decides nobody's state."""
DEFINITION: Final = "competence.upsert"
ELEMENT: Final = "competency_element.upsert"
COMPLETION: Final = "completion.upsert"
WITHDRAWAL: Final = "completion.delete"
ANSWER: Final = "confirmation.upsert"
SUMMARY: Final = "confirmation_file.upsert"

ALSO: Final = "also"
"""The field that lists a line's further records. Their facts follow as ``<record>:<fact>``."""
UNTRANSLATED: Final = "record_type"
"""The field that names the layout of a line that failed, and so still has ESR's columns."""
REPLACES_EARLIER: Final = "replaces_earlier"
"""The field that marks a current state, which replaces every earlier record with its ID."""
RENEWS_IN_PLACE: Final = "renews_in_place"
"""The field that marks an achievement whose new date may be a renewal, rather than a correction."""
LEAVES_WITH_LAST_ASSIGNMENT: Final = "leaves_with_last_assignment"
"""The field that marks a person whose leaving shows only on their assignments."""
ID_WITHOUT_NAME: Final = "id_without_name"
"""The field of an achievement or its deletion whose ID includes the competence's name: the rest of that ID."""
DETAILS: Final = "details"
"""The field of a person's detail that lists the facts it speaks for, even those that are empty."""
LISTED_POSTS: Final = "listed_posts"
"""The field of a staff list's post with the IDs of all its holder's posts in that list, separated by tabs."""
ADDED_FACTS: Final = "added_facts"
"""The field of a post that only adds to one of the feed's assignments. It lists those facts."""
EDITED: Final = "operator_edit"
"""The field of a replayed record with its ``LineEdit``, so that reading its file again does not undo that."""
MISREAD_SLICES: Final = "misread_slices"
"""The field of a corrected record with the date slices that it never had, as a JSON list."""
FAILED_LINES: Final = "failed_lines"
"""The field of a corrected record with the file and number of each of its lines that had failed, as a JSON list."""
MISREAD_OWNER: Final = "misread_person_id"
MISREAD_DAY: Final = "misread_day"
"""The fields of a corrected achievement or person with the person ID and day that it was stored with."""
MISREAD_NAME: Final = "misread_name"
"""The field of a competence whose name or period is corrected, with the name that it was stored with."""

OFFERED: Final = "OFFERED"
SINCE_EVER: Final = "1900-01-01"


@dataclass(frozen=True, slots=True)
class FactType:
    """One fact of a record. ``words`` maps each accepted word, in lower case, to ours; any other is an error."""

    form: Literal["text", "date", "timestamp", "number"] = "text"
    default: str = ""
    words: Mapping[str, str] = field(default_factory=dict)

    @property
    def own_words(self) -> list[str]:
        """Our words, without their synonyms."""
        return list(dict.fromkeys(self.words.values()))


@dataclass(frozen=True, slots=True)
class RecordType:
    """A record from ESR. Its first fact is its ID. ``service`` must have one fact of each entry in ``needs``."""

    service: str
    facts: Mapping[str, FactType]
    needs: tuple[tuple[str, ...], ...]

    @property
    def key(self) -> str:
        """The fact that identifies it."""
        return next(iter(self.facts))


def _choose(*words: str, default: str = "", **synonyms: tuple[str, ...]) -> FactType:
    accepted = {word.lower(): word for word in (*words, *synonyms)}
    for word, others in synonyms.items():
        accepted |= dict.fromkeys(others, word)
    return FactType(default=default, words=accepted)


def _list_texts(names: str) -> dict[str, FactType]:
    return dict.fromkeys(names.split(), FactType())


def _list_needs(*needs: str) -> tuple[tuple[str, ...], ...]:
    return tuple(tuple(need.split(" or ")) for need in needs)


_DATE: Final = FactType("date")
_START: Final = FactType("date", SINCE_EVER)
_NUMBER: Final = FactType("number")
_YES_NO: Final = _choose(Y=("yes",), N=("no",))

_PERSON_DETAILS: Final = {
    **_list_texts("person_id employee_number applicant_number title first_name middle_names preferred_name"),
    **_list_texts("previous_last_name ni_number office_email contact_email user_person_type"),
    "date_of_birth": _DATE,
    "hire_date": _DATE,
    "actual_termination_date": _DATE,
    "system_person_type": _choose("EMP", "APL", "EMP_APL", "EX_EMP", "EX_APL", "EX_EMP_APL", "CWK", "OTHER"),
    "applicant_status": _choose(
        OFFERED=("offered post conditional", "offered post unconditional", "offer accepted", "offer", "accepted"),
        NOT_OFFERED=(
            "active application",
            "shortlisted",
            "terminate application",
            "terminated",
            "rejected",
            "withdrawn",
        ),
    ),
}
_ASSIGNMENT: Final = {
    **_list_texts("assignment_id person_id assignment_number position_id position_name organisation_id job_name"),
    **_list_texts("assignment_location_id assignment_category payroll_name grade"),
    **_list_texts("supervisor_person_id supervisor_assignment_id"),
    "effective_start": _DATE,
    "effective_end": _DATE,
    "earliest_assignment_start": _DATE,
    "assignment_end_date": _DATE,
    "projected_hire_date": _DATE,
    "primary_assignment": _YES_NO,
    "assignment_type": _choose("E", "A", "C", default="E"),
    "system_assignment_status": _choose(
        "ACTIVE_ASSIGN", "SUSP_ASSIGN", "TERM_ASSIGN", "ACTIVE_APL", "OFFER", "ACCEPTED", "TERM_APL",
        default="ACTIVE_ASSIGN",
    ),
    **_list_texts("user_assignment_status"),
}  # fmt: skip
_POSITION: Final = {
    **_list_texts("position_id position_name job_staff_group job_role organisation_id"),
    "effective_from": _START,
    "effective_to": _DATE,
}
_ORGANISATION: Final = {
    **_list_texts("organisation_id organisation_name parent_organisation_id"),
    "effective_from": _START,
    "hierarchy_version_from": _DATE,
    "effective_to": _DATE,
}
_ELEMENT: Final = {
    **_list_texts("competency_element_id person_id competence_id competency_name position_id organisation_id job_id"),
    "date_from": _DATE,
    "date_to": _DATE,
    "certification_date": _DATE,
    "last_update": FactType("timestamp"),
    "competency_type": _choose("PERSONAL", "REQUIREMENT", default="PERSONAL"),
    "competency_status": _choose("ACHIEVED", "NOT_ACHIEVED"),
    "essential_flag": _YES_NO,
}
_DEFINITION: Final = {
    **_list_texts("competence_id competence_name"),
    "date_from": _START,
    "date_to": _DATE,
    "renewal_period_frequency": _NUMBER,
    "renewal_period_units": _choose(Year=("years", "y"), Month=("months", "m"), Week=("weeks", "w"), Day=("days", "d")),
}
_CONFIRMATION: Final = {
    **_list_texts("confirmed_file message_code message_text"),
    "confirmed_number": _NUMBER,
    "message_type": _choose("ERROR", "WARNING", "INFO"),
}
_ANSWER: Final = {
    **_list_texts("echoed_reference person_id employee_number competence_id competence_name esr_record_id"),
    "date_from": _DATE,
    "record_position": _NUMBER,
    "record_line": _NUMBER,
    "load_status": _choose("SUCCESS", "FAIL"),
    **_list_texts("confirmed_record_type"),
    **_CONFIRMATION,
}
_SUMMARY: Final = {
    **_CONFIRMATION,
    "file_status": _choose("SUCCESS", "PARTIAL", "FAIL", "DUPLICATE"),
    **dict.fromkeys(("records_read", "records_success", "records_warning", "records_failed"), _NUMBER),
}

_FEED: Final = {
    PERSON: RecordType(
        "people",
        {**_PERSON_DETAILS, **_list_texts("last_name"), "effective_start": _START, "effective_end": _DATE},
        _list_needs("person_id", "last_name", "system_person_type"),
    ),
    ASSIGNMENT: RecordType(
        "people", _ASSIGNMENT, _list_needs("assignment_id", "person_id", "effective_start", "assignment_type")
    ),
    PERSON_DETAIL: RecordType("people", _PERSON_DETAILS, _list_needs("person_id")),
    "position.upsert": RecordType("people", _POSITION, _list_needs("position_id", "position_name")),
    "organisation.upsert": RecordType("people", _ORGANISATION, _list_needs("organisation_id", "organisation_name")),
    "location.upsert": RecordType("people", _list_texts("location_id"), _list_needs("location_id")),
    ELEMENT: RecordType(
        "competency",
        _ELEMENT,
        _list_needs("competency_element_id", "competence_id or competency_name", "competency_type"),
    ),
    DEFINITION: RecordType("competency", _DEFINITION, _list_needs("competence_id", "competence_name")),
}
_DELETIONS: Final = {
    name.replace(".upsert", ".delete"): RecordType(record.service, _list_texts(record.key), _list_needs(record.key))
    for name, record in _FEED.items()
    if name != PERSON_DETAIL
}

FROM_ESR: Final[Mapping[str, RecordType]] = {
    **_FEED,
    **_DELETIONS,
    ANSWER: RecordType("confirmations", _ANSWER, _list_needs("load_status")),
    SUMMARY: RecordType("confirmations", _SUMMARY, _list_needs("confirmed_file or confirmed_number")),
}
"""By routing key. Where a line yields several records, the first in this order gives its message a type."""

_COMPLETION: Final = {
    "change": _choose("new", "correction", "withdrawal"),
    "change_reason": _choose("NEW", "CORRECTION", "RESEND", "WITHDRAWAL"),
    **_list_texts("lms_reference replaces_reference esr_record_id held_record_id vpd_code"),
    **_list_texts("person_id employee_number applicant_number assignment_number organisation_id position_id"),
    **_list_texts("title first_name middle_names last_name email ni_number"),
    **_list_texts("competence_id competence_name previous_competence_id certification_method source_course"),
    **dict.fromkeys(("date_of_birth", "hire_date", "date_from", "date_to"), _DATE),
    **dict.fromkeys(("previous_date_from", "previous_date_to"), _DATE),
    "record_position": _NUMBER,
    "last_update": FactType("timestamp"),
}

TO_ESR: Final[Mapping[str, Mapping[str, FactType]]] = {
    COMPLETION: _COMPLETION,
    WITHDRAWAL: _COMPLETION,
    ANSWER: {
        name: fact for name, fact in _ANSWER.items() if name not in ("esr_record_id", "competence_name", "date_from")
    },
    SUMMARY: _SUMMARY,
}

SENSITIVE_FACTS: Final = ("date_of_birth", "ni_number")
"""Sent only if the column is mandatory or the profile names the fact, and not merely because a column has its name."""

ENVELOPE_FACTS: Final = (
    "file_name", "created", "created_time", "vpd", "previous_run", "current_run", "as_at", "interface_version",
    "sequence", "record_count",
)  # fmt: skip
"""The columns of a header or trailer that the bridge fills in and checks."""
