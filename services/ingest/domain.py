"""Decides which file may be applied next. No I/O.

ESR numbers its files per counter, and each changes file starts where the previous file ended. A file is applied only
after all earlier ones are fully accounted for, so a trust always sees the state as of some file. Confirmations, LMS
files and a trust's own lists are applied in any order, one at a time.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from typing import Final

from shared.contracts.choices import FileStatus
from shared.esr.faults import FileCode
from shared.esr.specification.layout import SEQUENCE_SPAN

HTTP_BATCH_PREFIX: Final = "api-"
"""The name prefix of files received over HTTP."""

_VERSION_SUFFIX: Final = re.compile(r" \([0-9]+\)(?=(?:\.[^.]*)?$)")

ACCEPTED_STATUSES: Final = frozenset({"ready", "splitting", "split", "complete"})
"""Statuses of files that are being applied or have been applied."""

WAITING_STATUSES: Final = frozenset({"checked", "held"})
"""Statuses of valid files that have not been admitted yet."""

FEED_STREAM: Final = "feed"
"""The counter of full and changes files. No other stream carries people's state."""

LMS_STREAM: Final = "lms"
"""The stream of LMS completion files. They are not numbered, so they may be applied in any order."""

TRUST_STREAM: Final = "trust"
"""The stream of a trust's own lists of people, applied in any order."""

RELEASABLE_CODES: Final = frozenset({FileCode.F006, FileCode.F008, FileCode.F016, FileCode.F017, FileCode.F018})
"""Hold codes that an operator may override. Refusals (F014, F015) are final."""

WEEK: Final = timedelta(days=7)

_NO_OBJECTION: Final = ("", "")


def original_name(name: str) -> str:
    """Return a file name without a version suffix such as `` (2)``, added here or by a browser."""
    return _VERSION_SUFFIX.sub("", name)


@dataclass(frozen=True, slots=True)
class AdmissionPolicy:
    """The ordering rules for a trust's files, from its profile and ``bridge.yaml``."""

    hold_gaps: bool = True
    check_windows: bool = True
    number_may_fall: bool = False
    """A full file may restart the sequence."""
    full_files_a_week: int = 0
    """Full files beyond this number in 7 days are held for an operator. Zero means no limit."""
    absent_percent: float = 100.0
    """A full file that omits a larger share of people is held for an operator."""


@dataclass(frozen=True, slots=True)
class AbsenceCount:
    """How many of the stored people a full file omits."""

    absent: int
    total: int

    @property
    def percent(self) -> float:
        """The percentage omitted, or 0 if no people are stored."""
        return 100 * self.absent / self.total if self.total else 0.0


@dataclass(frozen=True, slots=True)
class StreamFile:
    """The details of a file that determine its order. Times are naive UK local times."""

    name: str
    sha256: str
    number: int
    """The date and sequence combined into a sortable number, used as the version of every fact in the file."""
    seq: int
    mode: str
    status: FileStatus
    code: str = ""
    previous_run: datetime | None = None
    current_run: datetime | None = None
    released: bool = False
    """An operator has overridden its hold."""
    absence: AbsenceCount | None = None
    """Set for a full file that is waiting for admission."""
    name_taken: bool = False
    """Whether a file with the same name was already applied in another stream."""

    @property
    def day(self) -> date:
        """The date in the file's name."""
        return datetime.strptime(str(self.number // SEQUENCE_SPAN), "%Y%m%d").date()  # noqa: DTZ007 - a date only


@dataclass(frozen=True, slots=True)
class AdmissionDecision:
    """The new status of a waiting file, with the reason."""

    file: StreamFile
    status: FileStatus
    code: str = ""
    reason: str = ""


def decide_admissions(
    stream: str, files: Sequence[StreamFile], policy: AdmissionPolicy = AdmissionPolicy()
) -> list[AdmissionDecision]:
    """Return the status changes for the waiting files of one trust's stream, oldest first."""
    return _AdmissionPlanner(stream, files, policy).decide_all()


class _AdmissionPlanner:
    """Decides on each waiting file of a stream as if the earlier ones had been applied."""

    def __init__(self, stream: str, files: Sequence[StreamFile], policy: AdmissionPolicy) -> None:
        self._stream = stream
        self._policy = policy
        self._waiting = sorted(
            (other for other in files if other.status in WAITING_STATUSES),
            key=lambda other: (other.number, other.sha256),
        )
        self._accepted = sorted(
            (other for other in files if other.status in ACCEPTED_STATUSES), key=lambda other: other.number
        )
        self._busy = any(other.status != "complete" for other in self._accepted)
        # A discarded file's number does not count as a gap.
        self._skipped = {other.seq for other in files if other.status == "discarded"}

    def decide_all(self) -> list[AdmissionDecision]:
        decisions: list[AdmissionDecision] = []
        for file in self._waiting:
            decision = self._decide(file)
            if (decision.status, decision.code) != (file.status, file.code):
                decisions.append(decision)
            if decision.code == FileCode.F017:
                self._skipped.add(file.seq)  # a surplus full file does not block later changes
            if decision.status in ("ready", "checked"):  # a file that is merely queued leaves no gap before the next
                self._busy = True
                self._accepted.append(file)
        return decisions

    def _decide(self, file: StreamFile) -> AdmissionDecision:
        code, reason = self._find_objection(file)
        if code and not (file.released and code in RELEASABLE_CODES):
            return AdmissionDecision(file, "held" if code in RELEASABLE_CODES else "refused", code, reason)
        return AdmissionDecision(file, "checked" if self._busy else "ready")

    def _find_objection(self, file: StreamFile) -> tuple[str, str]:
        """Return the code and message that block a file, both empty if it may be applied."""
        if file.name_taken or any(file.name == other.name for other in self._accepted):
            return FileCode.F014, "a file with this name but different content has already been applied"
        # Confirmation files are independent of each other, so a lost one must not block the rest.
        if self._stream in (LMS_STREAM, TRUST_STREAM) or file.mode == "confirm":
            return _NO_OBJECTION
        if not self._accepted:
            too_early = self._stream == FEED_STREAM and file.mode != "full"
            message = "no full file has been applied for this trust yet. Changes are on hold until one arrives"
            return (FileCode.F016, message) if too_early else _NO_OBJECTION
        last = self._accepted[-1]
        if file.number <= last.number:
            return FileCode.F015, f"a later file, number {last.seq:08d}, has already been applied"
        return self._check_full_file(file, last) if file.mode == "full" else self._check_changes_file(file, last)

    def _check_changes_file(self, file: StreamFile, last: StreamFile) -> tuple[str, str]:
        """Return the code and message that stop a changes file from following the last file."""
        expected = last.seq + 1
        while expected in self._skipped and expected != file.seq:  # a discarded number may arrive again, corrected
            expected += 1
        if self._policy.hold_gaps and file.seq != expected:
            return FileCode.F006, f"expected number {expected:08d}, received {file.seq:08d}. An earlier file is missing"
        is_contiguous = self._stream != FEED_STREAM or file.mode != "changes" or file.previous_run == last.current_run
        if self._policy.check_windows and not is_contiguous:
            return FileCode.F008, (
                "its period does not start where the last file ended. Request a full file, or release this one"
            )
        return _NO_OBJECTION

    def _check_full_file(self, file: StreamFile, last: StreamFile) -> tuple[str, str]:
        """Return the code and message that block a full file. Being a complete snapshot, it may skip a gap."""
        if file.seq <= last.seq and not self._policy.number_may_fall:
            return FileCode.F006, f"expected a number above {last.seq:08d}, received {file.seq:08d}"
        recent = sum(other.mode == "full" and file.day - other.day < WEEK for other in self._accepted)
        limit = self._policy.full_files_a_week
        if limit and recent >= limit:
            return FileCode.F017, f"full files received within 7 days: {recent}. The agreed limit is {limit}"
        # While earlier files are pending, people they add would be counted as missing.
        if file.absence and not self._busy and file.absence.percent > self._policy.absent_percent:
            absent, total = file.absence.absent, file.absence.total
            return FileCode.F018, f"{absent} of {total} known people are missing from it. An operator needs to decide"
        return _NO_OBJECTION


def is_repeat_full_file(file: StreamFile, files: Sequence[StreamFile]) -> bool:
    """Whether a file mostly repeats known data: a full file that follows a completed feed file."""
    return file.mode == "full" and any(other.status == "complete" for other in files)


def next_snapshot_time(now: datetime, last_window_end: datetime | None) -> datetime:
    """Return the snapshot time for a requested full file, leaving neither a gap nor an overlap.

    ESR's windows end daily at the same local time, midnight unless a file shows otherwise. The request names the next
    such time, so later changes start there, and must be delivered before it (ESR GO, deltas). Times are naive UK local
    times.
    """
    at = last_window_end.time() if last_window_end else time()
    after = max(now, last_window_end) if last_window_end else now
    snapshot_at = datetime.combine(after.date(), at)
    return snapshot_at if snapshot_at > after else snapshot_at + timedelta(days=1)
