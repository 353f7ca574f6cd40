"""The content of a completion record: the achievement and the person."""

from collections.abc import Mapping
from typing import Any, Final

import msgspec

from shared.events import EsrRecord, Person

FREE_TEXT_COLUMNS = ("certification_method", "source_course")
"""Columns containing free text from the LMS. ESR does not match on them, so they may be left out."""

ASSUMED_METHOD = "e-Learning"
"""The method of every completion from a plugin or a report, which name none."""


class CompletionContent(msgspec.Struct, frozen=True, omit_defaults=True):
    """An achievement's fields, named as in CertificationCompleted. Dates are ISO strings."""

    competence_id: str = ""
    competence_name: str = ""
    achieved_on: str = ""
    expires_on: str = ""
    completed_at: str = ""
    method: str = ""
    course: str = ""

    @property
    def training(self) -> tuple[str, str]:
        """The competence and the day."""
        return (self.competence_id, self.achieved_on)

    @property
    def achievement(self) -> tuple[str, ...]:
        """The fields that identify an achievement to ESR: competence, date and expiry."""
        return (self.competence_id, self.achieved_on, self.expires_on)

    @property
    def validated_fields(self) -> tuple[str, ...]:
        """Every field that ESR validates, which excludes the last update time."""
        return (*self.achievement, self.competence_name, self.method, self.course)


class ItemContext(msgspec.Struct, frozen=True, omit_defaults=True):
    """What was known of ESR's records when an item was written. Empty if ESR tracks them by our references."""

    record_id: str = ""
    """ESR's ID of the record that the item corrects or withdraws."""
    previous: CompletionContent | None = None
    """The content of the record that it corrects."""
    held_record_id: str = ""
    """ESR's ID of the record that it renews in place."""
    feed_revision: int = 0
    shown: tuple[EsrRecord, ...] = ()
    """The feed's records of the competence. Like ``deleted_unseen``, they cannot be news of this item."""
    deleted_unseen: frozenset[str] = frozenset()
    removals: int = 0
    """Rises whenever one of the person's records of the competence leaves ESR."""


NO_CONTEXT: Final = ItemContext()


def parse_content(stored: Mapping[str, Any]) -> CompletionContent:
    """Return the achievement's fields from a stored CertificationCompleted."""
    return msgspec.convert(stored, CompletionContent)


def person_columns(person: Person) -> dict[str, str]:
    """Return the non-blank facts that identify the person and are stored with an item."""
    columns = {
        "employee_number": person.employee_number,
        "applicant_number": "" if person.employee_number else person.applicant_number,
        "assignment_number": person.assignment_number,
        "last_name": person.last_name,
    }
    return {name: value for name, value in columns.items() if value}


def completion_record(
    vpd: str,
    reference: str,
    person: Person,
    content: CompletionContent,
    change: str = "new",
    replaces: str = "",
    context: ItemContext = NO_CONTEXT,
) -> dict[str, str]:
    """Return the non-blank facts of a completion or its withdrawal. The profile chooses those that are sent."""
    original = "correction" if replaces else "new"
    previous = context.previous or CompletionContent()
    columns = {
        "lms_reference": reference,
        "vpd_code": vpd,
        "person_id": person.person_id,
        **person_columns(person),
        "title": person.title,
        "first_name": person.first_name,
        "middle_names": person.middle_names,
        "date_of_birth": person.birth_date,
        "ni_number": person.ni_number,
        "email": person.email,
        "hire_date": person.hire_date,
        "organisation_id": person.organisation_id,
        "position_id": person.position_id,
        "competence_id": content.competence_id,
        "competence_name": content.competence_name,
        "date_from": content.achieved_on,
        "date_to": content.expires_on,
        "certification_method": content.method,
        "source_course": content.course,
        "change": original if change == "resend" else change,
        "change_reason": change.upper(),
        "esr_record_id": context.record_id,
        "held_record_id": context.held_record_id,
        "previous_competence_id": previous.competence_id,
        "previous_date_from": previous.achieved_on,
        "previous_date_to": previous.expires_on,
        "replaces_reference": replaces,
        "last_update": content.completed_at[:19] or f"{content.achieved_on}T00:00:00",
    }
    return {name: value for name, value in columns.items() if value}


def make_reference(vpd: str, number: int) -> str:
    """Return a reference, which is permanently unique in the trust and is echoed by ESR."""
    return f"L{vpd}-{number:010d}"
