"""What the LMS asks of one person, from their facts."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, time
from typing import Final

from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.unsettled import UNASSIGNED, make_entry_key
from shared.events import UnmappableWork
from shared.facts import Fact, Version

TO_DO: Final = ("assigned", "expired")
_NO_LINE: Final = Version("", 0, 0)


@dataclass(frozen=True, slots=True)
class Assignments:
    """The newest status of each of a person's certifications. Empty if the LMS reports none."""

    statuses: dict[str, str]

    def is_assigned(self, certification: str) -> bool:
        """Whether the person has it, done or not."""
        return self.statuses.get(certification, "gone") != "gone"

    def is_to_do(self, certification: str) -> bool:
        """Whether the LMS asks the person to take it."""
        return self.statuses.get(certification) in TO_DO

    def is_spared(self, certification: str) -> bool:
        """Whether the LMS is known to assign the person other training, and not this."""
        return not self.is_assigned(certification) and any(map(self.is_assigned, self.statuses))


def read_assignments(facts: Iterable[Fact]) -> Assignments:
    """Return the assignments that a person's report rows show."""
    rows = [fact for fact in facts if fact.entity == "certification"]
    statuses = {}
    for fact in sorted(rows, key=lambda row: row.version.order):
        status = fact.data.get("status", "certified")
        if status not in ("history", "removed"):
            statuses[fact.data["certification_idnumber"]] = status
    return Assignments(statuses)


def describe_as_facts(works: Sequence[UnmappableWork], catalogue: Catalogue) -> list[Fact]:
    """Return the report rows that this work would have if it could be mapped."""
    facts = []
    for work in works:
        key = _name_entry(work, catalogue)
        data = {"user_idnumber": "", "certification_idnumber": key, "status": "assigned"}
        if work.completed_on:
            completed_at = datetime.combine(work.completed_on, time(12))
            data |= {"status": "certified", "completed_at": completed_at.isoformat(), "origin": "lms"}
        facts.append(Fact("", "certification", key, "", "", _NO_LINE, data))
    return facts


def _name_entry(work: UnmappableWork, catalogue: Catalogue) -> str:
    if work.kind != UNASSIGNED:
        return make_entry_key(work.kind, work.id)
    listed = (key for key, item in (catalogue.listed or {}).items() if item.id == work.id)
    key = next(listed, make_entry_key("certification", work.id))
    # The plugin certifies every valid pass that a mapping would send, so what is left there completes nothing.
    return make_entry_key("part", work.id) if catalogue.list_rows(key) else key
