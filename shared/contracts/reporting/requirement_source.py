"""What every figure says about where its requirements come from."""

from typing import Final

from pydantic import Field

from shared.contracts.base import ResponseModel
from shared.formats.spreadsheets import Sheet

ASSUMED_WARNING: Final = (
    "These requirements are assumed. Nobody has chosen where they come from, so all eleven CSTF subjects stand in for "
    "the trust's own."
)
UNREAD_WARNING: Final = (
    "It is not known which training is required, because the LMS's assignments have not been read for this day. "
    "The bridge is waiting for a read that finds assignments in linked accounts. Accounts are linked after ESR's "
    "first full file."
)


class SourceStatus(ResponseModel):
    """Where the requirements behind a figure come from."""

    source: str = Field(default="rules", description="`lms`, `rules` (with ESR's requirements) or `all`.")
    is_assumed: bool = Field(default=False, description="Nobody has chosen where requirements come from.")
    is_lms_unread: bool = Field(default=False, description="The LMS is a source but unread, so nothing is counted.")

    @property
    def uses_lms(self) -> bool:
        """Whether the LMS's assignments are requirements."""
        return self.source != "rules"

    @property
    def warning(self) -> str:
        """Why the figure cannot be relied on; empty if it can."""
        if self.is_lms_unread:
            return UNREAD_WARNING
        return ASSUMED_WARNING if self.is_assumed else ""

    def mark_table(self, table: Sheet, heading: str = "Requirements are") -> Sheet:
        """Add a last column if there is a warning, because a CSV file has no other room for it."""
        if not self.warning:
            return table
        mark = "assumed" if self.is_assumed else "not known"
        return Sheet(table.title, [*table.headings, heading], [[*row, mark] for row in table.rows])
