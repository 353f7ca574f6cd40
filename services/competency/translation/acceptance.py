"""Determines an achievement's origin and age at hire, for a trust's acceptance rules. No I/O.

ESR does not mark records that came by Inter Authority Transfer. Anything achieved before the hire date came from
elsewhere, and the record's ``last_update`` shows whether the transfer ran before or after the hire. Only facts are
used, so the result does not change over time.
"""

from datetime import date

import msgspec

from shared.config.mappings import Acceptance, TrainingSource


class LearningOrigin(msgspec.Struct, frozen=True, gc=False):
    """The origin of an achievement."""

    source: TrainingSource
    age_months: int = 0
    """Whole months between achievement and hire, or 0 for the trust's own training and unhired applicants."""

    def meets(self, accepted: Acceptance) -> bool:
        """Return whether this origin satisfies a trust's acceptance rules."""
        if self.source not in accepted.sources:
            return False
        return accepted.max_age_months is None or self.age_months <= accepted.max_age_months


def determine_origin(achieved: date, last_update: str, state: str, hire_date: str) -> LearningOrigin:
    """Return an achievement's origin. A record without ``last_update`` counts as transferred before the hire."""
    if not hire_date:
        return LearningOrigin("brought_before_hire" if state == "applicant" else "own")
    hired = date.fromisoformat(hire_date)
    if achieved >= hired:
        return LearningOrigin("own")
    written = last_update[:10]
    source: TrainingSource = "brought_after_hire" if written >= hire_date else "brought_before_hire"
    return LearningOrigin(source, _whole_months(achieved, hired))


def _whole_months(start: date, end: date) -> int:
    """Count whole months between two dates. A month is complete on the same day of the next month."""
    return (end.year - start.year) * 12 + end.month - start.month - (end.day < start.day)
