"""Training records as stored in facts: ESR elements, LMS completions and LMS report rows. No I/O."""

from datetime import date, datetime
from functools import cached_property
from typing import Literal

import msgspec

from shared.common.clock import LONDON
from shared.lms.files.plausible import FIRST_PLAUSIBLE_DAY

ReportStatus = Literal["assigned", "certified", "window-open", "expired", "history", "gone", "removed"]
"""A certification's status in the LMS report.

``gone``: the report no longer has the row. ``removed``: someone deleted or re-dated the completion of that day.
"""


class Element(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """A competency element (ESR ``CM`` record), either a person's achievement or a position's requirement."""

    competency_element_id: str
    competency_type: str
    competency_name: str = ""
    person_id: str = ""
    competency_status: str = ""
    competence_id: str = ""
    date_from: date | None = None
    date_to: date | None = None
    certification_date: str = ""
    """Text, because a trust's profile may not check this optional column."""
    last_update: str = ""
    renews_in_place: str = ""
    misread_day: str = ""
    """The *Date From* that an earlier profile read, if that was another."""

    @property
    def earlier_certification_day(self) -> date | None:
        """The Certification Date if it is before Date From, as after a transfer, and is no placeholder."""
        try:
            day = date.fromisoformat(self.certification_date[:10]) if self.certification_date else date.min
        except ValueError:
            return None
        return day if FIRST_PLAUSIBLE_DAY <= day < (self.date_from or date.min) else None

    @property
    def achieved(self) -> bool:
        """Whether this element is a person's achievement."""
        return self.competency_type == "PERSONAL" and self.competency_status in ("ACHIEVED", "")


class Completion(msgspec.Struct, frozen=True, kw_only=True, dict=True):
    """A completion in the LMS."""

    reference: str
    user_idnumber: str
    certification_idnumber: str
    completed_at: datetime
    expires_on: date | None = None
    course_idnumber: str = ""
    method: str = ""
    withdrawn: Literal["yes", ""] = ""
    """Whether the LMS has withdrawn the completion. It then counts nowhere, and ESR is asked to remove it."""
    written_as: str = ""
    """The certification as the row spelled it, if the mappings use other capitals."""

    @property
    def local_time(self) -> datetime:
        """The completion time in UK local time. A naive timestamp is already local."""
        timestamp = self.completed_at
        return timestamp if timestamp.tzinfo is None else timestamp.astimezone(LONDON)

    @cached_property
    def day(self) -> date:
        """The UK completion date. Raises OverflowError if it is out of range; see ``has_day``."""
        return self.local_time.date()

    @property
    def has_day(self) -> bool:
        """Whether the UK date is in range. It may not be for the first hours of year 1."""
        try:
            return self.day >= date.min
        except OverflowError:
            return False

    @cached_property
    def key(self) -> str:
        """The completion's identity, whatever its source: person, certification and timestamp."""
        return f"{self.user_idnumber}|{self.written_as or self.certification_idnumber}|{self.completed_at.isoformat()}"


class ReportRow(msgspec.Struct, frozen=True, kw_only=True, dict=True):
    """A row of the LMS certification report: a person's status and their current completion."""

    user_idnumber: str
    certification_idnumber: str
    status: ReportStatus = "certified"
    completed_at: datetime | None = None
    expires_on: date | None = None
    window_opens_on: date | None = None
    course_idnumber: str = ""
    method: str = ""
    replaces: date | None = None
    """The day that the completion had before someone edited it."""
    origin: Literal["bridge", "lms", ""] = ""
    """Who wrote the completion; empty if the LMS cannot tell."""
    relisted: Literal["yes", ""] = ""
    """Whether the completion was in the LMS when it was restored, so that the row is no news of it."""
    basis: str = ""
    uncounted_on: date | None = None
    """The day of work that may have been a renewal, and renewed nothing."""
    uncounted_basis: str = ""

    @cached_property
    def completion(self) -> Completion | None:
        """The completion in this row, if any."""
        if self.completed_at is None:
            return None
        return Completion(
            reference="",
            user_idnumber=self.user_idnumber,
            certification_idnumber=self.certification_idnumber,
            completed_at=self.completed_at,
            expires_on=self.expires_on,
            course_idnumber=self.course_idnumber,
            method=self.method,
        )
