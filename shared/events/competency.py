"""Events published by ``competency``: training records translated between ESR and the LMS."""

from enum import StrEnum
from typing import Literal

import msgspec

from shared.events.fates import FULL_COVERAGE, TrainingCoverage
from shared.events.outbound import Hold
from shared.events.terms import Event


class TrainingCopy(msgspec.Struct, frozen=True, order=True, gc=False):
    """A copy of an ESR achievement in the LMS. ``certification`` is empty for evidence."""

    certification: str
    completed_on: str


class LmsCompletion(msgspec.Struct, frozen=True, order=True, gc=False):
    """A completion that originated in the LMS. ``mapped`` is whether a mapping covers it."""

    certification: str
    completed_on: str
    expires_on: str = ""
    mapped: bool = False
    is_parked: bool = False
    """Whether it cannot be sent, because ESR has not defined its competence."""
    esr_achieved_on: str = ""
    """While ESR does not show this completion, the day of the newest record that it has of the same training."""
    esr_expires_on: str = ""
    hold: Hold = ""
    is_rejected_waiver: bool = False
    """Whether it rests on prior learning that an operator has rejected, so that it must leave the LMS."""


class UncountedWork(msgspec.Struct, frozen=True, order=True, gc=False):
    """Work in a course that may have been a renewal, and that the LMS has not counted as one."""

    certification: str
    day: str
    basis: str = ""
    """``mark``: the same mark was saved again. ``attempt``: a package was used at length, and reported no new pass.

    ``view``: everything was opened again, but not ticked or answered. A later plugin may have other values.
    """


class EsrRecord(msgspec.Struct, frozen=True, order=True, gc=False):
    """An achievement as ESR's feed shows it."""

    record_id: str
    competence_id: str
    achieved_on: str
    expires_on: str = ""

    @property
    def training(self) -> tuple[str, str]:
        """The competence and the day."""
        return (self.competence_id, self.achieved_on)


class ConflictCode(StrEnum):
    """The kinds of ``TrainingConflict``."""

    CHANGED_IN_ESR = "changed-in-esr"
    EARLIER_CERTIFICATION_DATE = "earlier-certification-date"
    IMPOSSIBLE_DATE = "impossible-date"
    NOT_CURRENT = "not-current"
    OTHER_CAPITALS = "other-capitals"
    STILL_IN_ESR = "still-in-esr"
    VALIDITY_DIFFERS = "validity-differs"
    WITHDRAWAL_UNMATCHED = "withdrawal-unmatched"


class TrainingConflict(msgspec.Struct, frozen=True, order=True, gc=False):
    """A disagreement about one training record that a person must resolve. ``message`` has only dates and IDs."""

    code: str
    key: str
    certification: str
    competence_id: str
    achieved_on: str
    message: str


class AchievementEvent(Event, frozen=True, kw_only=True):
    """An achievement recorded in ESR.

    ``key`` is ESR's competency element ID. If one achievement maps to several certifications, the second and later ones
    use ``<element>|<certification>``.
    """

    person_id: str
    key: str
    revision: int
    competence_name: str
    achieved_on: str
    expires_on: str = ""
    reason: str = ""
    """Explains the expiry date, or why the achievement is recorded only as evidence."""
    replaces: tuple[TrainingCopy, ...] = ()
    """Copies from earlier revisions that must no longer be in the LMS."""
    approved: bool = False
    """Whether an approver has seen this revision in a preview. It then needs no other approval."""


class CompetenceAchieved(AchievementEvent, frozen=True, kw_only=True):
    """An achievement that maps to a certification in the LMS."""

    certification: str
    due_on: str = ""
    """The previous expiry date of a certification that has lapsed in the LMS. Totara calculates the next from it."""


class EvidenceRecorded(AchievementEvent, frozen=True, kw_only=True):
    """An achievement that is not written as a certification, and goes into the person's evidence bank."""

    certification: str = ""
    """The certification that it maps to, if it is evidence only because it has expired or is due for renewal."""


class CompetenceWithdrawn(Event, frozen=True, kw_only=True):
    """ESR has removed an achievement that it reported earlier, or has ended it early."""

    person_id: str
    key: str
    revision: int
    withdraw: bool = False
    """Whether the trust's rule is to withdraw it from the LMS. Otherwise it stays and is reported."""
    copies: tuple[TrainingCopy, ...] = ()
    """Every copy of the achievement that was published, in any revision."""
    approved: bool = False
    """Whether an approved recall or change of the mappings caused this revision. It needs no other approval."""
    original_expiry: str = ""
    """If it was ended early, the ISO day until which it was first published as valid. 9999-12-31 means for ever."""


class CompetenceSuperseded(Event, frozen=True, kw_only=True):
    """An achievement needs no copy in the LMS any more: the LMS has its own record, or newer training counts."""

    person_id: str
    key: str
    revision: int
    replaces: tuple[TrainingCopy, ...] = ()
    """Copies from earlier revisions that must no longer be in the LMS."""


class TrainingHistoryChanged(Event, frozen=True, kw_only=True):
    """A person's own training in the LMS, or the conflicts about their training, changed."""

    person_id: str
    revision: int
    completions: tuple[LmsCompletion, ...] = ()
    """The LMS's own completions, without the copies that the bridge wrote."""
    removed: tuple[LmsCompletion, ...] = ()
    """Its own completions that the LMS has removed, or has since given another date."""
    conflicts: tuple[TrainingConflict, ...] = ()
    esr_records: tuple[EsrRecord, ...] | None = None
    """ESR's records of each competence that the LMS has had to send. None under a built-in profile."""
    left_over: tuple[LmsCompletion, ...] = ()
    """The copies that the LMS still shows after ESR ended, corrected or removed them, with the LMS's own expiry."""
    uncounted: tuple[UncountedWork, ...] = ()
    """At most one for each certification, and only of those whose completions go to ESR."""
    coverage: TrainingCoverage = FULL_COVERAGE
    """What becomes of the training that the mappings do not carry."""


class UnseenRecordDeleted(Event, frozen=True, kw_only=True):
    """ESR deleted an achievement that its feed never showed, perhaps one that the bridge had sent."""

    record_id: str


class CompetenceMirrored(Event, frozen=True, kw_only=True):
    """ESR already has an LMS completion from another source, so it need not be sent if still pending."""

    person_id: str
    key: str
    revision: int
    competence_id: str
    completed_on: str
    """The completion date in the LMS, which usually matches the date in ESR."""
    ended: bool = False
    """Whether ESR has since stopped holding the achievement."""


class CertificationCompleted(Event, frozen=True, kw_only=True):
    """An LMS completion that must be sent to ESR. ``key`` stays the same when its date is corrected."""

    person_id: str
    key: str
    revision: int
    certification: str
    competence_id: str
    competence_name: str
    achieved_on: str
    expires_on: str = ""
    completed_at: str = ""
    method: str = ""
    course: str = ""
    reason: str = ""
    """Explains the expiry date."""
    newer_removed: int = 0
    """How often a newer record has left ESR. Each allows one more attempt if ESR answered that it held a newer one."""
    basis: str = ""
    """What the LMS reported that it rests on, such as ``attendance`` or ``prior-learning``, if anything."""
    doubt: str = ""
    """Why it waits for an operator's approval before it is sent, if it does."""
    kept_back: bool = False
    """Whether the trust has since chosen not to send completions with its basis. What was sent stays."""
    approved: bool = False
    """Whether an approved recall or change of the mappings caused this revision. It passes the limit on surges."""


class CertificationWithdrawn(Event, frozen=True, kw_only=True):
    """The LMS withdrew a completion that was sent or due to be sent to ESR. ``key`` identifies it."""

    person_id: str
    key: str
    revision: int
    reason: str = ""
    approved: bool = False
    """Whether an approved recall or change of the mappings caused this revision. It needs no other approval."""


class AchievementMissing(Event, frozen=True, kw_only=True):
    """A confirmed completion is missing from, or has different dates in, a later full file from ESR."""

    person_id: str
    key: str
    reference: str
    competence_id: str
    achieved_on: str
    difference: str
    """``missing``, ``other_expiry`` or ``other_day``."""
    held: str = ""
    """The dates and IDs that the file shows instead."""


class MappingMissing(Event, frozen=True, kw_only=True):
    """An ESR competence or LMS certification was received that has no mapping."""

    kind: Literal["competence", "certification"]
    name: str


class AssignmentsRequested(Event, frozen=True, kw_only=True):
    """Someone has chosen the LMS's assignments as requirements, so they are read again."""


class MappedCompetence(msgspec.Struct, frozen=True, gc=False):
    """One active mapping. ``competence`` is ESR's name, or its ID while the name is unknown."""

    certification: str
    competence: str
    direction: str
    starts: str = ""
    until: str = ""
    subject: str = ""
    """The same for all versions of the competence."""
    name: str = ""
    """The certification's last known name in the LMS."""
    state: str = ""
    """``replaced``, or ``ended`` if it has left the LMS and the trust has accepted that. Empty while it is in use."""
    successors: tuple[str, ...] = ()
    """The certifications in use that have replaced it."""


class CatalogueQuestion(msgspec.Struct, frozen=True, gc=False):
    """An open question about an entry of the LMS's catalogue, or about one of ESR's competences."""

    key: str
    text: str
    """What is asked, and how many people it affects."""
    mapped: tuple[str, ...] = ()
    """The mapped certifications that it concerns."""


class CertificationsMapped(Event, frozen=True, kw_only=True):
    """The ID numbers of all LMS certifications that the active mappings name."""

    number: int
    """Incremented whenever the list or the mappings change."""
    certifications: tuple[str, ...]
    competences: tuple[MappedCompetence, ...] | None = None
    """The mappings, for the LMS to show. None leaves those that it shows."""
    questions: tuple[CatalogueQuestion, ...] = ()
    """The LMS shows these with the mappings."""
