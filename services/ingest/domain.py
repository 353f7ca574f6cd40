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

from shared.choices import FileStatus
from shared.esr.faults import FileCode
from shared.esr.specification.layout import SEQUENCE_SPAN

BY_REQUEST: Final = "api-"
"""The name prefix of files received over HTTP."""

_NUMBERED: Final = re.compile(r" \([0-9]+\)(?=(?:\.[^.]*)?$)")

ACCEPTED: Final = frozenset({"ready", "splitting", "split", "complete"})
"""Statuses of files that are being applied or have been."""

WAITING: Final = frozenset({"checked", "held"})
"""Statuses of valid files that have not been admitted yet."""

FEED: Final = "feed"
"""The counter of full and changes files. No other stream carries people's state."""

LMS: Final = "lms"
"""The stream of LMS completion files. They are not numbered, so they may be applied in any order."""

TRUST: Final = "trust"
"""The stream of a trust's own lists of people, applied in any order."""

RELEASABLE: Final = frozenset({FileCode.F006, FileCode.F008, FileCode.F016, FileCode.F017, FileCode.F018})
"""Hold codes that an operator may override. Refusals (F014, F015) are final."""

WEEK: Final = timedelta(days=7)

_OK: Final = ("", "")


def first_name(name: str) -> str:
    """Return a file name without a version suffix such as `` (2)``, added here or by a browser."""
    return _NUMBERED.sub("", name)


@dataclass(frozen=True, slots=True)
class Policy:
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
class Absence:
    """How many of the stored people a full file omits."""

    absent: int
    held: int

    @property
    def percent(self) -> float:
        """The percentage omitted, or 0 if no people are stored."""
        return 100 * self.absent / self.held if self.held else 0.0


@dataclass(frozen=True, slots=True)
class File:
    """The details of a file that determine its order. Times are naive UK local times."""

    name: str
    sha256: str
    number: int
    """Date and sequence as one sortable number: the version of every fact in the file."""
    seq: int
    mode: str
    status: FileStatus
    code: str = ""
    previous_run: datetime | None = None
    current_run: datetime | None = None
    released: bool = False
    """An operator has overridden its hold."""
    absence: Absence | None = None
    """Set for a full file that is waiting for admission."""
    name_taken: bool = False
    """A file of another stream was applied under its name."""

    @property
    def day(self) -> date:
        """The date in the file's name."""
        return datetime.strptime(str(self.number // SEQUENCE_SPAN), "%Y%m%d").date()  # noqa: DTZ007 - a date only


@dataclass(frozen=True, slots=True)
class Ruling:
    """The new status of a waiting file, with the reason."""

    file: File
    status: FileStatus
    code: str = ""
    reason: str = ""


def rule(stream: str, files: Sequence[File], policy: Policy = Policy()) -> list[Ruling]:
    """Return the status changes for the waiting files of one trust's stream, oldest first."""
    return _Rulings(stream, files, policy).all()


class _Rulings:
    """Decides on each waiting file of a stream as if the earlier ones had been applied."""

    def __init__(self, stream: str, files: Sequence[File], policy: Policy) -> None:
        self._stream = stream
        self._policy = policy
        self._waiting = sorted(
            (one for one in files if one.status in WAITING), key=lambda one: (one.number, one.sha256)
        )
        self._accepted = sorted((one for one in files if one.status in ACCEPTED), key=lambda one: one.number)
        self._busy = any(one.status != "complete" for one in self._accepted)
        # A discarded file's number does not count as a gap.
        self._passed = {one.seq for one in files if one.status == "discarded"}

    def all(self) -> list[Ruling]:
        rulings: list[Ruling] = []
        for file in self._waiting:
            ruling = self._one(file)
            if (ruling.status, ruling.code) != (file.status, file.code):
                rulings.append(ruling)
            if ruling.code == FileCode.F017:
                self._passed.add(file.seq)  # a surplus full file does not block later changes
            if ruling.status in ("ready", "checked"):  # a file that is merely queued leaves no gap before the next
                self._busy = True
                self._accepted.append(file)
        return rulings

    def _one(self, file: File) -> Ruling:
        code, reason = self._objection(file)
        if code and not (file.released and code in RELEASABLE):
            return Ruling(file, "held" if code in RELEASABLE else "refused", code, reason)
        return Ruling(file, "checked" if self._busy else "ready")

    def _objection(self, file: File) -> tuple[str, str]:
        """Return the code and message that block a file, both empty if it may be applied."""
        if file.name_taken or any(file.name == one.name for one in self._accepted):
            return FileCode.F014, "a file of this name with other content was applied before; this one is refused"
        # Confirmation files are independent of each other, so a lost one must not block the rest.
        if self._stream in (LMS, TRUST) or file.mode == "confirm":
            return _OK
        if not self._accepted:
            too_early = self._stream == FEED and file.mode != "full"
            sentence = "no full file has been applied for this trust; changes wait for one"
            return (FileCode.F016, sentence) if too_early else _OK
        last = self._accepted[-1]
        if file.number <= last.number:
            return FileCode.F015, f"a later file, number {last.seq:08d}, was applied before; this one is too old"
        return self._after_full(file, last) if file.mode == "full" else self._after(file, last)

    def _after(self, file: File, last: File) -> tuple[str, str]:
        """Return the code and message that stop a changes file from following the last file."""
        expected = last.seq + 1
        while expected in self._passed and expected != file.seq:  # a discarded number may arrive again, corrected
            expected += 1
        if self._policy.hold_gaps and file.seq != expected:
            return FileCode.F006, f"expected number {expected:08d}, received {file.seq:08d}; it waits for the gap"
        meets = self._stream != FEED or file.mode != "changes" or file.previous_run == last.current_run
        if self._policy.check_windows and not meets:
            return FileCode.F008, (
                "its window does not begin where the last file ended; request a full file, or release it"
            )
        return _OK

    def _after_full(self, file: File, last: File) -> tuple[str, str]:
        """Return the code and message that block a full file. Being a complete snapshot, it may skip a gap."""
        if file.seq <= last.seq and not self._policy.number_may_fall:
            return FileCode.F006, f"expected a number above {last.seq:08d}, received {file.seq:08d}"
        recent = sum(one.mode == "full" and file.day - one.day < WEEK for one in self._accepted)
        limit = self._policy.full_files_a_week
        if limit and recent >= limit:
            return FileCode.F017, f"{recent} full files came within seven days, {limit} are agreed; it waits"
        # While earlier files are pending, people they add would be counted as missing.
        if file.absence and not self._busy and file.absence.percent > self._policy.absent_percent:
            absent, held = file.absence.absent, file.absence.held
            return FileCode.F018, f"{absent} of {held} people held are not in it; it waits for an operator"
        return _OK


def repeats(file: File, files: Sequence[File]) -> bool:
    """Whether a file mostly repeats known data: a full file that follows a completed feed file."""
    return file.mode == "full" and any(one.status == "complete" for one in files)


def snapshot_moment(now: datetime, last_window_end: datetime | None) -> datetime:
    """Return the snapshot time for a requested full file, leaving neither a gap nor an overlap.

    ESR's windows end daily at the same local time, midnight unless a file shows otherwise. The request names the next
    such time, so later changes start there, and must be delivered before it (ESR GO, deltas). Times are naive UK local
    times.
    """
    at = last_window_end.time() if last_window_end else time()
    after = max(now, last_window_end) if last_window_end else now
    moment = datetime.combine(after.date(), at)
    return moment if moment > after else moment + timedelta(days=1)
