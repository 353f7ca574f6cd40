"""Record source for LMS completion files and certification reports, parsed using the trust's profiles."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

from services.ingest import file_names
from services.ingest.domain import LMS_STREAM as STREAM
from services.ingest.domain import original_name
from services.ingest.lms.neighbours import is_neighbours_account
from services.ingest.source import (
    FileCheckResult,
    FileOffset,
    FileSource,
    ReportRowKey,
    SnapshotReport,
    SourceLine,
)
from shared.accounting import Fate
from shared.codes import LmsCode
from shared.common.number_references import PREFIX, hide_number
from shared.esr.faults import Fault
from shared.lms.files import (
    HISTORY,
    REMOVED,
    SUBJECTS,
    LmsProfile,
    check_lms_file,
    native_profile,
    read_completions,
    status_profile,
)
from shared.messaging.topology import LMS

MAX_KEY_BYTES: Final = 2_000
"""The longest report row key that a database index can hold. Rows with longer keys are sent every time."""


class LmsFileSource(FileSource):
    """Reads one trust's LMS exports. ``others`` maps file name patterns to further profiles.

    ``neighbours`` are the other trusts on its site. Their rows are ignored.
    """

    exchange = LMS

    def __init__(
        self,
        profile: LmsProfile,
        vpd: str,
        others: Mapping[str, LmsProfile] | None = None,
        neighbours: Collection[str] = (),
    ) -> None:
        self._profile = profile
        self._vpd = vpd
        self._others = others or {}
        self._neighbours = neighbours

    def identify(self, name: str) -> FileCheckResult:
        """Return the kind of file, from the profile that matches its name."""
        return FileCheckResult(STREAM, f"{self._profile_for(name).subject.record}s", "changes", 0, 0, 0)

    def check(self, path: Path, name: str, vpd: str) -> FileCheckResult:
        """Check that the file is text, has the expected header and has the right columns in every row."""
        del vpd
        result = check_lms_file(path, self._profile_for(name))
        return replace(self.identify(name), records=result.data_records, faults=result.faults, warnings=result.warnings)

    def report_for(self, name: str) -> SnapshotReport | None:
        """Return a file's snapshot report. It is named after the profile, so renaming one resends every row."""
        profile = self._profile_for(name)
        if match := file_names.STATUSES_NAME.fullmatch(name):
            is_history = match[1] == file_names.HISTORY
            return SnapshotReport(
                f"{profile.name}-history" if is_history else profile.name, current=match[1] == file_names.FULL
            )
        return SnapshotReport(profile.name, profile.is_snapshot) if _is_report(profile) else None

    def read_records(self, path: Path, name: str, start: FileOffset) -> Iterator[SourceLine]:
        """Yield rows, numbered by their first line. An offset's line is the last line of the previous row."""
        profile = self._profile_for(name)
        rows = read_completions(path, profile, self._vpd, offset=start.offset, line=start.line, position=start.position)
        for row in rows:
            kind, after = f"{profile.subject.record}.upsert", FileOffset(row.offset, row.last_line, row.position)
            if is_neighbours_account(row.fields.get("user_idnumber", ""), self._neighbours):
                # Its faults are that trust's to fix. It has no key, so it takes no part in comparing reports.
                yield SourceLine(row.line, kind, {}, after, ignored=Fate.IGNORED_NOT_USED)
                continue
            faults = tuple(fault for fault in row.faults if not fault.warning)
            if self._neighbours and PREFIX in row.fields.get("user_idnumber", ""):
                faults += (Fault(LmsCode.L112, row.line, "user_idnumber", LmsCode.L112.meaning),)
            yield SourceLine(
                line=row.line,
                type=kind,
                fields=row.fields,
                after=after,
                faults=faults,
                ignored=Fate.IGNORED_NOT_USED if row.ignored else None,
                warned=any(fault.warning for fault in row.faults),
                key=_row_key(profile, row.fields) if _is_report(profile) else None,
            )

    def _profile_for(self, name: str) -> LmsProfile:
        if file_names.COMPLETIONS_NAME.fullmatch(name):
            return native_profile()
        if file_names.STATUSES_NAME.fullmatch(name):
            return status_profile()
        for candidate in (name, original_name(name)):
            if matched := next(
                (profile for pattern, profile in self._others.items() if fnmatchcase(candidate, pattern)), None
            ):
                return matched
        return self._profile


def _is_report(profile: LmsProfile) -> bool:
    return profile.subject in (SUBJECTS["certifications"], SUBJECTS["standings"])


def _row_key(profile: LmsProfile, fields: Mapping[str, str]) -> ReportRowKey | None:
    """Return a row's key, or None if it is incomplete or cannot be stored.

    A report's history may hold one completion with more than one expiry. In a status file, a completion and its removal
    share a key, so that a completion that is removed and then entered again does not count as unchanged.
    """
    parts = [hide_number(fields.get("user_idnumber", "")), fields.get("certification_idnumber", "")]
    if profile.subject == SUBJECTS["standings"] and fields.get("status") in (HISTORY, REMOVED):
        parts.append(fields.get("completed_at", "")[: len("YYYY-MM-DD")])
    elif fields.get("status") == HISTORY:
        parts.append(f"{fields.get('completed_at', '')}/{fields.get('expires_on', '')}")
    if not (parts[0] and parts[1]) or "\0" in "".join(parts) or len("".join(parts).encode()) > MAX_KEY_BYTES:
        return None
    is_removal = profile.subject == SUBJECTS["standings"] and fields.get("status") == REMOVED
    return ReportRowKey(parts[0], parts[1], "".join(parts[2:]), is_removal)
