"""A trust's lists of people who are not in ESR, as a source of records."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from services.ingest.domain import TRUST
from services.ingest.source import Checked, Line, Mention, Place
from shared.lms.files import check_lms_file, non_staff_profile, read_completions
from shared.messaging.topology import LMS


class NonStaffFiles:
    """Reads lists of volunteers, students, bank and honorary staff. Each row adds or removes one person."""

    exchange = LMS

    def name_of(self, name: str) -> str:
        """Return the name unchanged; any name is valid."""
        return name

    def identify(self, name: str) -> Checked:
        """All lists are of one kind."""
        del name
        return Checked(TRUST, "non_staff", "changes", 0, 0, 0)

    def check(self, path: Path, name: str, vpd: str) -> Checked:
        """Check that the file is text, has the profile's header, and that every row has its columns."""
        del vpd
        found = check_lms_file(path, non_staff_profile())
        return replace(self.identify(name), records=found.data_records, faults=found.faults, warnings=found.warnings)

    def people(self, path: Path, name: str) -> Iterator[Mention]:
        """Yield nothing; these files contain no ESR people."""
        del path, name
        return iter(())

    def lines(self, path: Path, name: str, start: Place) -> Iterator[Line]:
        """Yield rows, numbered by their first line. An offset's line is the last line of the previous row."""
        del name
        rows = read_completions(
            path, non_staff_profile(), offset=start.offset, line=start.line, position=start.position
        )
        for row in rows:
            action = row.fields.pop("action", "put")
            yield Line(
                line=row.line,
                type="non_staff.delete" if action == "remove" else "non_staff.upsert",
                fields=row.fields,
                after=Place(row.offset, row.last_line, row.position),
                faults=tuple(fault for fault in row.faults if not fault.warning),
                warned=any(fault.warning for fault in row.faults),
            )
