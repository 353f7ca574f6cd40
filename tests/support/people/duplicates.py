"""One person with several ESR records."""

from tests.service.people.rig import (
    RawRecord,
    person,
)

IDENTITY = {"last_name": "Mockford", "date_of_birth": "1990-01-15", "ni_number": "QQ123456C"}
WHO = {"who": "sam", "why": "checked the papers"}


def same_person(person_id: str, kind: str = "EMP", **overrides: str) -> RawRecord:
    return person(person_id, kind, **(IDENTITY | overrides))
