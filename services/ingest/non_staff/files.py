"""Record source for a trust's lists of people who are not in ESR."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from services.ingest.domain import TRUST_STREAM
from services.ingest.source import FileCheckResult, FileOffset, FileSource, SourceLine
from shared.common.clock import Clock
from shared.formats.parsing.known_columns import open_table
from shared.formats.parsing.text import WINDOWS
from shared.lms.files import check_lms_file, non_staff_profile, read_completions
from shared.lms.files.non_staff import list_absent_fields
from shared.lms.files.subjects import ABSENT_COLUMNS
from shared.messaging.topology import LMS


class NonStaffFileSource(FileSource):
    """Reads lists of volunteers, students, bank and honorary staff. Each row adds or removes one person."""

    exchange = LMS

    def __init__(self, clock: Clock | None = None, encoding: str = WINDOWS) -> None:
        self._clock = clock
        self._profile = non_staff_profile().with_encoding(encoding)

    def identify(self, name: str) -> FileCheckResult:
        """Return the file kind, which is the same for all lists."""
        del name
        return FileCheckResult(TRUST_STREAM, "non_staff", "changes", 0, 0, 0)

    def check(self, path: Path, name: str, vpd: str) -> FileCheckResult:
        """Check that the file is text, has the expected header and has the right columns in every row."""
        del vpd
        result = check_lms_file(path, self._profile)
        return replace(self.identify(name), records=result.data_records, faults=result.faults, warnings=result.warnings)

    def read_records(self, path: Path, name: str, start: FileOffset) -> Iterator[SourceLine]:
        """Yield rows, numbered by their first line. An offset's line is the last line of the previous row."""
        del name
        profile = self._profile
        with path.open("rb") as file:
            absent = list_absent_fields(profile, open_table(file, profile.headings, profile).columns)
        rows = read_completions(
            path,
            profile,
            offset=start.offset,
            line=start.line,
            position=start.position,
            today=self._clock.today() if self._clock else None,
        )
        for row in rows:
            action = row.fields.pop("action", "put")
            if absent and action != "remove":
                row.fields.setdefault(ABSENT_COLUMNS, absent)
            yield SourceLine(
                line=row.line,
                type="non_staff.delete" if action == "remove" else "non_staff.upsert",
                fields=row.fields,
                after=FileOffset(row.offset, row.last_line, row.position),
                faults=tuple(fault for fault in row.faults if not fault.warning),
                warned=any(fault.warning for fault in row.faults),
            )
