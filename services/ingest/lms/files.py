"""Completion files and certification reports of the LMS as a source of records, by the trust's profiles."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

from services.ingest.domain import LMS as STREAM
from services.ingest.domain import first_name
from services.ingest.lms import file_names
from services.ingest.source import Checked, Line, Mention, Place, Report, RowKey
from shared.accounting import Fate
from shared.lms.files import (
    HISTORY,
    SUBJECTS,
    LmsProfile,
    check_lms_file,
    own_profile,
    read_completions,
    standings_profile,
)
from shared.messaging.topology import LMS

LONGEST_KEY: Final = 2_000
"""The longest report row key that a database index can hold. Rows with longer keys are sent every time."""


class LmsFiles:
    """Reads one trust's LMS exports. ``others`` maps file name patterns to further profiles."""

    exchange = LMS

    def __init__(self, profile: LmsProfile, vpd: str, others: Mapping[str, LmsProfile] | None = None) -> None:
        self._profile = profile
        self._vpd = vpd
        self._others = others or {}

    def name_of(self, name: str) -> str:
        """Return the name unchanged; any name is valid."""
        return name

    def identify(self, name: str) -> Checked:
        """Return the kind of file, from the profile that matches its name."""
        return Checked(STREAM, f"{self._profile_of(name).subject.record}s", "changes", 0, 0, 0)

    def check(self, path: Path, name: str, vpd: str) -> Checked:
        """Check that the file is text, has the profile's header, and that every row has its columns."""
        del vpd
        found = check_lms_file(path, self._profile_of(name))
        return replace(self.identify(name), records=found.data_records, faults=found.faults, warnings=found.warnings)

    def report(self, name: str) -> Report | None:
        """Return a file's snapshot report. It is named after the profile, so renaming one resends every row."""
        profile = self._profile_of(name)
        if found := file_names.STATUSES_NAME.fullmatch(name):
            past = found[1] == file_names.HISTORY
            return Report(f"{profile.name}-history" if past else profile.name, current=found[1] == file_names.FULL)
        return Report(profile.name, profile.current) if _is_report(profile) else None

    def people(self, path: Path, name: str) -> Iterator[Mention]:
        """Yield nothing; completion files contain no person records."""
        del path, name
        return iter(())

    def lines(self, path: Path, name: str, start: Place) -> Iterator[Line]:
        """Yield rows, numbered by their first line. An offset's line is the last line of the previous row."""
        if not start.offset:
            start = Place()  # earlier releases stored no offset; resending is harmless
        profile = self._profile_of(name)
        rows = read_completions(path, profile, self._vpd, offset=start.offset, line=start.line, position=start.position)
        for row in rows:
            yield Line(
                line=row.line,
                type=f"{profile.subject.record}.upsert",
                fields=row.fields,
                after=Place(row.offset, row.last_line, row.position),
                faults=row.faults,
                ignored=Fate.IGNORED_NOT_USED if row.ignored else None,
                key=_key(row.fields) if _is_report(profile) else None,
            )

    def _profile_of(self, name: str) -> LmsProfile:
        if file_names.COMPLETIONS_NAME.fullmatch(name):
            return own_profile()
        if file_names.STATUSES_NAME.fullmatch(name):
            return standings_profile()
        for one in (name, first_name(name)):
            if found := next((profile for like, profile in self._others.items() if fnmatchcase(one, like)), None):
                return found
        return self._profile


def _is_report(profile: LmsProfile) -> bool:
    return profile.subject in (SUBJECTS["certifications"], SUBJECTS["standings"])


def _key(fields: Mapping[str, str]) -> RowKey | None:
    """Return a row's key, or None if it is incomplete or cannot be stored.

    The history may hold one completion with more than one expiry.
    """
    parts = [fields.get("user_idnumber", ""), fields.get("certification_idnumber", "")]
    if fields.get("status") == HISTORY:
        parts.append(f"{fields.get('completed_at', '')}/{fields.get('expires_on', '')}")
    if not (parts[0] and parts[1]) or "\0" in "".join(parts) or len("".join(parts).encode()) > LONGEST_KEY:
        return None
    return RowKey(*parts)
