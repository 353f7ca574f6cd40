"""Determines an achievement's origin and age at hire, for a trust's acceptance rules. No I/O.

ESR does not mark records that came by Inter Authority Transfer. Anything achieved before the hire date came from
elsewhere, and the record's ``last_update`` shows whether the transfer ran before or after the hire. ESR overwrites both
dates later (when the record is saved again, or a person retires and returns), so they are stored on arrival.
"""

from datetime import date
from typing import Final

import msgspec

from services.competency.training.renewal.periods import parse_optional_day
from services.competency.training.translation.recall_rulings import NO_RULINGS, RecallRulings
from services.competency.training.translation.shared_training import NO_LINKS, PersonLinks
from shared.config.mappings import Acceptance, TrainingSource
from shared.events import UnmappableWork
from shared.events.fates import FULL_COVERAGE, TrainingCoverage


class PersonState(msgspec.Struct, frozen=True, gc=False):
    """A person's state from the ``people`` service. All fields are empty until it is received."""

    state: str = ""
    hire_date: str = ""
    """An ISO date. For an applicant it is the projected one, if ESR has any."""
    file_no: int = 0
    """The newest ESR file that this state derives from."""
    links: PersonLinks = NO_LINKS
    shared_with: tuple[str, ...] = ()
    """The keys of the records that hold this one's training."""
    awaits_file: bool = False
    """For a linked record, whether that file may still have achievements to come."""
    recalls: RecallRulings = NO_RULINGS
    unmappable: tuple[UnmappableWork, ...] = ()
    coverage: TrainingCoverage = FULL_COVERAGE
    """As it was last published."""


class AcceptanceBasis(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The dates by which an achievement is judged, as they were when it arrived."""

    file_no: int
    """The ESR file in which the achievement first arrived."""
    written_on: str
    hired_on: str = ""
    is_applicant: bool = False


class LearningOrigin(msgspec.Struct, frozen=True, gc=False):
    """The origin of an achievement."""

    source: TrainingSource
    age_months: int = 0
    """Whole months between achievement and the (projected) hire date, or 0 for the trust's own training."""

    def meets(self, accepted: Acceptance) -> bool:
        """Return whether this origin satisfies a trust's acceptance rules."""
        if self.source not in accepted.sources:
            return False
        return accepted.max_age_months is None or self.age_months <= accepted.max_age_months


OWN_TRAINING: Final = LearningOrigin("own")


def choose_basis(
    stored: AcceptanceBasis | None, person: PersonState, file_no: int, last_update: str
) -> AcceptanceBasis:
    """Return the basis for an achievement, which is final once the person has changed in a later file.

    Until then it follows the person, because a file's person records and achievements are processed in any order.
    """
    if stored is not None:
        if person.file_no > stored.file_no and (stored.hired_on or stored.is_applicant):
            return stored
        file_no, last_update = stored.file_no, stored.written_on
    return AcceptanceBasis(file_no, last_update[:10], person.hire_date, person.state == "applicant")


def determine_origin(achieved: date, basis: AcceptanceBasis) -> LearningOrigin:
    """Return an achievement's origin. A record without ``last_update`` counts as transferred before the hire."""
    if basis.is_applicant:
        # An applicant cannot start before the day on which the record arrived, whatever was projected.
        start = max(basis.hired_on, basis.written_on, achieved.isoformat())
        return LearningOrigin("brought_before_hire", _whole_months(achieved, date.fromisoformat(start)))
    hired = parse_optional_day(basis.hired_on)
    if hired is None or achieved >= hired:
        return OWN_TRAINING
    source: TrainingSource = "brought_after_hire" if basis.written_on >= basis.hired_on else "brought_before_hire"
    return LearningOrigin(source, _whole_months(achieved, hired))


def _whole_months(start: date, end: date) -> int:
    """Count whole months between two dates. A month is complete on the same day of the next month."""
    return (end.year - start.year) * 12 + end.month - start.month - (end.day < start.day)
