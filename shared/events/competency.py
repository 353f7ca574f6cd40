"""Events published by ``competency``: training records translated between ESR and the LMS."""

from typing import Literal

from shared.events.terms import Event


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


class CompetenceAchieved(AchievementEvent, frozen=True, kw_only=True):
    """An achievement that maps to a certification in the LMS."""

    certification: str
    due_on: str = ""
    """The previous expiry date of a certification that has lapsed in the LMS. Totara calculates the next from it."""


class EvidenceRecorded(AchievementEvent, frozen=True, kw_only=True):
    """An achievement that maps to no certification and goes into the person's evidence bank."""


class CompetenceWithdrawn(Event, frozen=True, kw_only=True):
    """ESR has removed an achievement that it reported earlier."""

    person_id: str
    key: str
    revision: int
    withdraw: bool = False
    """Whether the trust's rule is to withdraw it from the LMS. Otherwise it stays and is reported."""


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
    """An LMS completion that must be sent to ESR. ``key`` is the LMS's own reference."""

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


class CertificationWithdrawn(Event, frozen=True, kw_only=True):
    """The LMS withdrew a completion that was sent or due to be sent to ESR. ``key`` identifies it."""

    person_id: str
    key: str
    revision: int
    reason: str = ""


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
