"""Decides which file may be applied next. No I/O.

ESR numbers its files per counter, and each changes file starts where the previous file ended. A file is applied only
after all earlier ones are fully accounted for, so a trust always sees the state as of some file. Confirmations, LMS
files and a trust's own lists are applied in any order, one at a time.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime, time, timedelta
from typing import Final

from shared.contracts.attention.topics.files import RELEASE_EFFECTS
from shared.contracts.choices import FileStatus
from shared.esr.faults import FileCode
from shared.esr.specification import layout
from shared.esr.specification.layout import SEQUENCE_SPAN

HTTP_BATCH_PREFIX: Final = "api-"
"""The name prefix of files received over HTTP."""

_VERSION_SUFFIX: Final = re.compile(r" \([0-9]+\)(?=(?:\.[^.]*)?$)")

ACCEPTED_STATUSES: Final = frozenset({"ready", "splitting", "split", "complete"})
"""Statuses of files that are being applied or have been applied."""

WAITING_STATUSES: Final = frozenset({"checked", "held"})
"""Statuses of valid files that have not been admitted yet."""

FEED_STREAM: Final = layout.FEED_STREAM
"""The stream of full and changes files. No other stream carries people's state."""

LMS_STREAM: Final = "lms"
"""The stream of LMS completion files. They are not numbered, so they may be applied in any order."""

TRUST_STREAM: Final = "trust"
"""The stream of a trust's own lists of people, applied in any order."""

POSTS_STREAM: Final = "posts"
"""The stream of a second source of posts. Its files take turns with the feed's, and are published as part of it."""

CORRECTION_STREAM: Final = "correction"
"""The stream of the files with which the bridge corrects what an earlier profile misread. They take turns too."""

CORRECTION_PREFIX: Final = "correction-"

FEED_STREAMS: Final = (FEED_STREAM, POSTS_STREAM, CORRECTION_STREAM)

STAFF_LIST_KIND: Final = "staff_list"

RELEASABLE_CODES: Final = frozenset(RELEASE_EFFECTS)
"""Hold codes that an operator may override. Refusals (F014, F015) are final."""

WEEK: Final = timedelta(days=7)

_NO_OBJECTION: Final = ("", "")


def get_published_stream(stream: str) -> str:
    """Return the stream of a file's messages. Each person's state rests on one sequence of file numbers."""
    return FEED_STREAM if stream in FEED_STREAMS else stream


def is_correction(name: str) -> bool:
    """Return whether an accepted file is a correction."""
    return name.startswith(CORRECTION_PREFIX) and name.removeprefix(CORRECTION_PREFIX).isdecimal()


def get_file_day(number: int) -> date:
    """Return the day in the number of a file of the feed."""
    return datetime.strptime(str(number // SEQUENCE_SPAN), "%Y%m%d").date()  # noqa: DTZ007 - a date only


def original_name(name: str) -> str:
    """Return a file name without a version suffix such as `` (2)``, added here or by a browser."""
    return _VERSION_SUFFIX.sub("", name)


@dataclass(frozen=True, slots=True)
class FeedKind:
    """One kind of full or changes file. ``subjects`` are the entities that it carries; None means all."""

    counter: str = ""
    subjects: frozenset[str] | None = None
    is_numbered: bool = True
    has_window: bool = True
    is_full: bool = False
    complete_for: frozenset[str] = frozenset()
    shows_its_end: bool = False
    """Whether a trailer or a count reveals that a file was cut off."""

    def carries(self, subject: str) -> bool:
        """Return whether it has records of an entity."""
        return self.subjects is None or subject in self.subjects

    def overlaps(self, other: "FeedKind") -> bool:
        """Return whether a file of one kind can outdate a file of the other."""
        return other.subjects is None or other == self or any(map(self.carries, other.subjects))

    def shares_counter(self, other: "FeedKind") -> bool:
        """Return whether their files are numbered together."""
        return self.counter == other.counter or not (self.counter and other.counter)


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
    kinds: Mapping[str, FeedKind] = field(default_factory=dict)

    def get_kind(self, code: str) -> FeedKind:
        """Return a kind of feed file. One from an earlier profile counts as any."""
        return self.kinds.get(code, FeedKind())

    def list_kinds_with_other_people(self, code: str) -> list[str]:
        """Return the kinds that may have people whom a kind of full file never lists, such as a file of applicants."""
        others = {name: kind for name, kind in self.kinds.items() if name != code and kind.carries("person")}
        other_counters = {kind.counter for kind in others.values() if kind.is_full}
        own_counters = {self.get_kind(code).counter} - other_counters
        return [name for name, kind in others.items() if other_counters and kind.counter not in own_counters]

    @property
    def has_one_sequence(self) -> bool:
        """Whether ESR's own numbers put all the feed's files in order."""
        kinds = self.kinds.values()
        return len({kind.counter for kind in kinds}) <= 1 and all(kind.is_numbered for kind in kinds)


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
    kind: str = ""

    @property
    def is_dated(self) -> bool:
        """Whether ESR said when it wrote the file. If not, all files about the same things share its counter."""
        return self.current_run is not None

    @property
    def own_order(self) -> tuple[int, int]:
        """Its day and ESR's number, which stay when ``number`` is raised to follow a file of posts."""
        return self.number // SEQUENCE_SPAN, self.seq

    @property
    def extracted_at(self) -> datetime:
        """The time of the state that it shows."""
        return self.current_run or datetime.combine(self.day, time())

    @property
    def day(self) -> date:
        """The date in the file's name or header, or else the day on which it arrived."""
        return get_file_day(self.number)


@dataclass(frozen=True, slots=True)
class AdmissionDecision:
    """The new status of a waiting file, with the reason."""

    file: StreamFile
    status: FileStatus
    code: str = ""
    reason: str = ""


def decide_admissions(
    stream: str,
    files: Sequence[StreamFile],
    policy: AdmissionPolicy = AdmissionPolicy(),
    beside: Sequence[StreamFile] = (),
) -> list[AdmissionDecision]:
    """Return the status changes for the waiting files of one trust's stream, oldest first.

    ``beside`` are the accepted files with which they take turns.
    """
    return _AdmissionPlanner(stream, files, policy, beside).decide_all()


class _AdmissionPlanner:
    """Decides on each waiting file of a stream as if the earlier ones had been applied."""

    def __init__(
        self, stream: str, files: Sequence[StreamFile], policy: AdmissionPolicy, beside: Sequence[StreamFile]
    ) -> None:
        self._stream = stream
        self._policy = policy
        self._is_ordered_by_time = stream == POSTS_STREAM or (stream == FEED_STREAM and not policy.has_one_sequence)
        self._beside = beside
        self._waiting = sorted(
            (other for other in files if other.status in WAITING_STATUSES),
            key=lambda other: (other.number, other.sha256),
        )
        if self._is_ordered_by_time:
            self._waiting.sort(key=lambda other: (other.extracted_at, other.is_dated and other.mode != "full"))
        self._accepted = sorted(
            (other for other in files if other.status in ACCEPTED_STATUSES), key=lambda other: other.number
        )
        self._busy = any(other.status != "complete" for other in (*self._accepted, *beside))
        # A discarded file's number does not count as a gap.
        self._skipped = [other for other in files if other.status == "discarded"]

    def decide_all(self) -> list[AdmissionDecision]:
        decisions: list[AdmissionDecision] = []
        for file in self._waiting:
            decision = self._decide(file)
            if (decision.status, decision.code) != (file.status, file.code):
                decisions.append(decision)
            if decision.code == FileCode.F017:
                self._skipped.append(file)  # a surplus full file does not block later changes
            if decision.status in ("ready", "checked"):  # a file that is merely queued leaves no gap before the next
                self._busy = True
                self._accepted.append(file)
        return decisions

    def _decide(self, file: StreamFile) -> AdmissionDecision:
        if self._stream == POSTS_STREAM and not self._beside:
            return AdmissionDecision(
                file, "held", FileCode.F016, "posts are on hold until ESR's first full file arrives"
            )
        code, reason = self._find_objection(file)
        if code and not (file.released and code in RELEASABLE_CODES):
            return AdmissionDecision(file, "held" if code in RELEASABLE_CODES else "refused", code, reason)
        if (self._beside or (self._is_ordered_by_time and self._accepted)) and not self._busy:
            # The services rely on each file having a higher number than the one applied before it.
            following = max(other.number for other in (*self._accepted, *self._beside)) + 1
            file = replace(file, number=following if self._stream == POSTS_STREAM else max(file.number, following))
        return AdmissionDecision(file, "checked" if self._busy else "ready")

    def _find_objection(self, file: StreamFile) -> tuple[str, str]:
        """Return the code and message that block a file, both empty if it may be applied."""
        if file.name_taken or any(file.name == other.name for other in self._accepted):
            return FileCode.F014, "a file with this name but different content has already been applied"
        # Confirmation files are independent of each other, so a lost one must not block the rest.
        if self._stream in (LMS_STREAM, TRUST_STREAM) or file.mode == "confirm":
            return _NO_OBJECTION
        kind = self._policy.get_kind(file.kind)
        related = [other for other in self._accepted if kind.overlaps(self._policy.get_kind(other.kind))]
        if not related and self._stream in FEED_STREAMS and file.mode != "full" and self._awaits_full_file(kind):
            return (
                FileCode.F016,
                "no full file has been applied for this trust yet. Changes are on hold until one arrives",
            )
        if later := self._find_later_file(file, related):
            label = later.name if later.kind == STAFF_LIST_KIND else f"number {later.seq:08d}"
            return FileCode.F015, f"a later file, {label}, has already been applied"
        return self._check_full_file(file, related) if file.mode == "full" else self._check_changes_file(file, related)

    def _awaits_full_file(self, kind: FeedKind) -> bool:
        """Whether a kind needs a full file first. One that only adds to others, such as a list of leavers, has none."""
        return not self._accepted or kind.carries("person") or kind.carries("competency_element")

    def _find_later_file(self, file: StreamFile, related: Sequence[StreamFile]) -> StreamFile | None:
        if not self._is_ordered_by_time:
            return next((last for last in self._accepted[-1:] if file.own_order <= last.own_order), None)
        for other in reversed(related):
            is_same_run = (other.kind, other.extracted_at) == (file.kind, file.extracted_at)
            is_ordered_by_number = is_same_run or not file.is_dated
            is_later = other.seq > file.seq if is_ordered_by_number else other.extracted_at > file.extracted_at
            if is_later:
                return other
        return None

    def _list_numbers(self, file: StreamFile, others: Sequence[StreamFile]) -> list[int]:
        """Return the numbers of those files that are in the same sequence."""
        kind = self._policy.get_kind(file.kind)
        in_sequence = [other for other in others if kind.shares_counter(self._policy.get_kind(other.kind))]
        return [other.seq for other in in_sequence] if kind.is_numbered else []

    def _check_changes_file(self, file: StreamFile, related: Sequence[StreamFile]) -> tuple[str, str]:
        """Return the code and message that stop a changes file from following the last file."""
        numbers, skipped = self._list_numbers(file, self._accepted), self._list_numbers(file, self._skipped)
        expected = numbers[-1] + 1 if numbers else file.seq
        while expected in skipped and expected != file.seq:  # a discarded number may arrive again, corrected
            expected += 1
        # A full file with its own counter covers the changes before it, whose numbers it cannot show.
        follows_full_file = self._is_ordered_by_time and any(
            last.mode == "full" and not self._list_numbers(file, [last]) and (file.day - last.day).days <= 1
            for last in related[-1:]
        )
        if self._policy.hold_gaps and file.seq != expected and not follows_full_file:
            return FileCode.F006, f"expected number {expected:08d}, received {file.seq:08d}. An earlier file is missing"
        has_window = (
            self._stream in FEED_STREAMS and file.mode == "changes" and self._policy.get_kind(file.kind).has_window
        )
        # With its own numbers, a changes file may continue from the last one although a full file came in between.
        same_kind = [other for other in related if other.kind == file.kind]
        # The last file may also be about other people, such as applicants, and have been extracted at another time.
        since_same_kind = related[related.index(same_kind[-1]) :] if same_kind else related
        full_files = {other.kind: other for other in since_same_kind if other.mode == "full"}
        candidates = [*same_kind[-1:], *full_files.values()] if self._is_ordered_by_time else []
        ends = [other.current_run for other in (*related[-1:], *candidates)]
        if self._policy.check_windows and has_window and ends and file.previous_run not in ends:
            return FileCode.F008, (
                "its period does not start where the last file ended. Request a full file, or release this one"
            )
        return _NO_OBJECTION

    def _check_full_file(self, file: StreamFile, related: Sequence[StreamFile]) -> tuple[str, str]:
        """Return the code and message that block a full file. Being a complete snapshot, it may skip a gap."""
        if file.code == FileCode.F023:  # finding that takes the whole file, so it is done once
            return file.code, FileCode.F023.meaning
        if file.kind == STAFF_LIST_KIND:
            return _NO_OBJECTION
        numbers = self._list_numbers(file, self._accepted)
        if numbers and file.seq <= numbers[-1] and not self._policy.number_may_fall:
            return FileCode.F006, f"expected a number above {numbers[-1]:08d}, received {file.seq:08d}"
        other_kinds = self._policy.list_kinds_with_other_people(file.kind)
        full_files = [other for other in related if other.mode == "full" and other.kind not in other_kinds]
        recent = sum(file.day - other.day < WEEK for other in full_files)
        limit = self._policy.full_files_a_week
        if limit and recent >= limit:
            return FileCode.F017, f"full files received within 7 days: {recent}. The agreed limit is {limit}"
        # While earlier files are pending, people they add would be counted as missing.
        if file.absence and not self._busy and file.absence.percent > self._policy.absent_percent:
            absent, total = file.absence.absent, file.absence.total
            return FileCode.F018, f"{absent} of {total} known people are missing from it. An operator needs to decide"
        return _NO_OBJECTION


def number_undated_file(kind: str, seq: int, today: date, files: Sequence[StreamFile], policy: AdmissionPolicy) -> int:
    """Return the version of a feed file that has no date. It counts as today's, unless a later file came before it."""
    in_sequence = [file for file in files if policy.get_kind(kind).shares_counter(policy.get_kind(file.kind))]
    later_days = [file.day for file in in_sequence if file.seq > seq and file.status != "discarded"]
    day = min([today, *later_days])
    return int(f"{day:%Y%m%d}") * SEQUENCE_SPAN + seq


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
