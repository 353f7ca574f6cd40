"""Reads what a row of an LMS's completions says about its training. No I/O.

Totara moves a certification's due date to its expiry when someone is certified. Until then the date is a deadline,
and that of a course or programme always is.
"""

import re
from collections.abc import Mapping
from typing import Final

from shared.esr.faults import Fault
from shared.esr.reports.columns import ColumnChoice

_NOT_PASSED: Final = re.compile(
    r"fail|incomplete|not (yet )?(complete|pass|attend|start|certif)|no.show|cancel|withdr",
)
_CERTIFIED: Final = re.compile(r"certified|window opens?|expires |(not )?due for renewal")
_EXPIRED: Final = re.compile(r"(renewal )?expired")
_ANSWERS: Final = {"yes": "certified", "no": "not certified"}
"""Under Totara's heading *Is certified*."""


class StatusReader:
    """Reads the rows of one export."""

    def __init__(self, choice: ColumnChoice) -> None:
        headings = [choice.get(fact, "") for fact in ("course_idnumber", "course", "due")]
        self._lists_certifications = any("certification" in heading.casefold() for heading in headings)
        self._answers = _ANSWERS if "certified" in choice.get("outcome", "").casefold() else {}

    def is_passed(self, values: Mapping[str, str]) -> bool:
        """Return whether a row is training that was done on a known day."""
        return "achieved" in values and not _NOT_PASSED.search(self._read_status(values))

    def is_certified(self, values: Mapping[str, str]) -> bool:
        """Return whether a row's status says that the person holds a certification now."""
        return bool(_CERTIFIED.match(self._read_status(values)))

    def find_expiry(self, values: Mapping[str, str]) -> str:
        """Return the ISO day on which a row's training expires, or nothing if the row does not say."""
        due = values.get("due", "")
        if self._needs_due_date(values) and due > values["achieved"]:
            return due
        return values.get("expires", "")

    def drop_unused_faults(self, values: Mapping[str, str], faults: list[Fault]) -> list[Fault]:
        """Return the faults without that of a due date which is only a deadline."""
        return [fault for fault in faults if fault.column != "due" or self._needs_due_date(values)]

    def _needs_due_date(self, values: Mapping[str, str]) -> bool:
        if "expires" in values or not self.is_passed(values):
            return False
        has_expired = bool(_EXPIRED.match(self._read_status(values)))
        return self._lists_certifications or has_expired or self.is_certified(values)

    def _read_status(self, values: Mapping[str, str]) -> str:
        status = values.get("outcome", "").casefold()
        return self._answers.get(status, status)
