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
    """Why it expires on that day, or why it is evidence only."""


class CompetenceAchieved(AchievementEvent, frozen=True, kw_only=True):
    """An achievement that maps to a certification in the LMS."""

    certification: str
    due_on: str = ""
    """The last expiry of a certification that has expired in the LMS; Totara counts the next one from it."""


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
    """The day of the LMS's completion; mostly ESR's own day."""
    ended: bool = False
    """ESR holds it no longer."""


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
    """Why it expires on that day."""


class CertificationWithdrawn(Event, frozen=True, kw_only=True):
    """The LMS withdrew a completion that was sent or due to be sent to ESR. ``key`` identifies it."""

    person_id: str
    key: str
    revision: int
    reason: str = ""


class AchievementMissing(Event, frozen=True, kw_only=True):
    """A full file of ESR, newer than ESR's confirmation, does not show what it confirmed, or shows other dates."""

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
    """Something arrived that no mapping covers: an ESR competence or an LMS certification."""

    kind: Literal["competence", "certification"]
    name: str
