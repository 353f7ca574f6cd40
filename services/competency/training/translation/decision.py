"""The decision derived from one fact. No I/O."""

from collections.abc import Mapping
from typing import Final, Literal

import msgspec

from services.competency.training.translation.provenance import NO_PROVENANCE, Provenance
from shared.accounting import Fate
from shared.facts import Version

Verdict = Literal[
    "parked_person", "parked_competence", "requirement", "certification", "evidence", "mirror", "older",
    "to_esr", "held_by_esr", "unmapped", "not_for_esr", "not_staff", "withdrawn", "removed",
]  # fmt: skip
"""``older``: the achievement needs no copy in the LMS, usually because a newer record takes precedence."""

OTHER_LEVEL: Final = "other_level"
"""The ``why`` of evidence that stays beside certifications, because none of them shows the level that was achieved."""

ONLY_FOR_A_COPY: Final = ("no_longer_mapped", OTHER_LEVEL)
"""The ``why`` of decisions that only look after a copy in the LMS. An achievement's others say whether it counts."""

PARKED_OUTCOMES: Final[dict[str, Fate]] = {
    "parked_person": Fate.PARKED_PERSON_UNKNOWN,
    "parked_competence": Fate.PARKED_COMPETENCE_UNKNOWN,
}

IGNORED_OUTCOMES: Final[dict[str, Fate]] = {
    "held_by_esr": Fate.IGNORED_HELD_BY_ESR,
    "unmapped": Fate.IGNORED_UNMAPPED_CERTIFICATION,
    "not_for_esr": Fate.IGNORED_NOT_USED,
    "not_staff": Fate.IGNORED_NOT_USED,
}


class Decision(msgspec.Struct, frozen=True, gc=False):
    """The meaning of one fact, and the line it came from."""

    source: Literal["esr", "lms"]
    key: str
    verdict: Verdict
    version: Version
    certification: str = ""
    competence_id: str = ""
    competence_name: str = ""
    achieved_on: str = ""
    expires_on: str = ""
    completed_at: str = ""
    method: str = ""
    course: str = ""
    need: str = ""
    """The ID or name of the competence that a parked decision is waiting for."""
    why: str = ""
    """A code explaining why the achievement did not become a certification (see docs/glossary.md)."""
    due_on: str = ""
    """The last expiry the LMS showed for an expired certification. Totara counts the next expiry from it."""
    reason: str = ""
    """A message explaining the dates, or why nothing is published. Contains only dates and IDs."""
    warnings: tuple[str, ...] = ()
    """Code and message for each way ESR and the LMS would differ (docs/reference/renewal.md)."""
    provenance: Provenance = NO_PROVENANCE

    @property
    def was_sent(self) -> bool:
        """Whether this completion was ever published for ESR, even if it has been withdrawn since."""
        is_withdrawn = self.verdict == "removed" and self.source == "lms" and bool(self.competence_id) and not self.why
        return self.verdict == "to_esr" or is_withdrawn

    @property
    def valid_until(self) -> str:
        """The last valid day, or empty if it never expires or is not known."""
        return self.provenance.valid_until or self.expires_on

    @property
    def identity(self) -> tuple[str, str]:
        """The key that identifies a decision among one person's decisions."""
        return (self.source, self.key)

    @property
    def mirror_key(self) -> tuple[str, str]:
        """The competence and date of an achievement that the LMS also holds. ESR may hold several copies."""
        return (self.competence_id, self.completed_at)

    @property
    def content(self) -> tuple[object, ...]:
        """The fields that define the decision, excluding its source line and reason."""
        return (
            self.verdict, self.certification, self.competence_id, self.competence_name, self.achieved_on,
            self.expires_on, self.completed_at, self.method, self.course, self.why == "ended",
        )  # fmt: skip


PreviousDecisions = Mapping[tuple[str, str], Decision]
"""A person's previous decisions, including removed ones, keyed by identity."""
