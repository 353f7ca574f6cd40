"""A hospital's staff and structure for compliance reports."""

from typing import Any

from shared.events import Job
from tests.service.competency.compliance_rig import (
    FIRE,
    SAFE1,
    ComplianceRig,
    achieved,
    person,
)

PARENTS = {"trust": "", "medicine": "trust", "surgery": "trust", "ash": "medicine", "elm": "medicine", "oak": "surgery"}


def placed(person_id: str, organisation: str, **overrides: Any) -> Any:
    return person(person_id, organisation_id=organisation, organisation_name=organisation.title(), **overrides)


async def seed_hospital(rig: ComplianceRig) -> None:
    """Six people. 2 is absent, 3 also works in another division, 4 is new, 5 manages, and ESR has not sent 6's ward."""
    await rig.deliver_organisations(PARENTS)
    await rig.deliver_people(
        placed("1", "ash", manager_person_id="5", email="one@trust.example"),
        placed("2", "ash", paused=True),
        placed("3", "elm", jobs=(Job("A", organisation_id="elm"), Job("B", organisation_id="oak"))),
        placed("4", "oak", staff_group="Estates", hire_date="2026-02-02"),
        placed("5", "medicine", staff_group="Estates", email="five@trust.example"),
        placed("6", "stray", staff_group="Estates"),
    )
    await rig.deliver_records(
        achieved("1", FIRE, "2025-01-01", "2027-01-01"),
        achieved("1", SAFE1, "2025-01-01", "2026-03-20"),
        achieved("3", SAFE1, "2025-01-01", "2028-01-01"),
        achieved("5", FIRE, "2024-01-01", "2026-01-01"),
    )
