"""Decides which item a line answers, if it does not give both a reference and a file's name. No I/O.

A reference or a position in a known file is exact. Otherwise a line's *candidates* are the items that agree with all
that it says. If it names no file, they must have been sent before it arrived, and those that await an answer come
first. Several candidates are paired with their answers in order, but only if there is exactly one answer for each.
"""

from collections import defaultdict
from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import groupby
from typing import NamedTuple

from services.confirmations.domain import RecordConfirmation, SentItem, find_disagreement, merge_lines
from shared.codes import ConfirmationCode as C
from shared.esr.abilities import Abilities
from shared.esr.faults import RecordCode
from shared.facts import Version


@dataclass(frozen=True, slots=True, eq=False)
class Candidate:
    """An item, with where and when it was sent."""

    item: SentItem
    reference: str
    sent_file: str
    file_number: int
    sent_at: datetime


@dataclass(frozen=True, slots=True, eq=False)
class AnswerLine:
    """A line to place. ``sent_file`` is the file that it or its summary names, if that file is known to be sent."""

    confirmation: RecordConfirmation
    reference: str = ""
    names_file: bool = False
    sent_file: str = ""
    has_summary: bool = False
    received_at: datetime | None = None
    last_sent_number: int = 0
    """The newest completion file known when it arrived, which decides where the clock does not."""

    @property
    def version(self) -> Version:
        """Its file and line."""
        return self.confirmation.version

    @property
    def is_exact(self) -> bool:
        """Whether it can be placed without regard to other lines."""
        return self.names_file and bool(self.reference or self.confirmation.position)

    def is_after(self, candidate: Candidate) -> bool:
        """Whether the item was sent before this line arrived."""
        was_known = candidate.file_number <= self.last_sent_number
        return was_known or self.received_at is None or candidate.sent_at < self.received_at


class Placement(NamedTuple):
    """A line's item, or the anomaly code that says why it has none. The code is empty if its summary reports it."""

    candidate: Candidate | None = None
    anomaly: str = ""
    relies_on_order: bool = False


class _Answer(NamedTuple):
    """Lines of one file that have the same candidates."""

    lines: list[AnswerLine]
    candidates: tuple[Candidate, ...]
    relies_on_order: bool = False


class _Record(NamedTuple):
    """Identifies an item together with its resends, which say the same to ESR."""

    reference: str
    record_type: str


class CandidateIndex:
    """Finds the items that a line may be about."""

    def __init__(self, candidates: Iterable[Candidate]) -> None:
        self._by_key: dict[tuple[str, str | int], list[Candidate]] = defaultdict(list)
        for candidate in sorted(candidates, key=lambda entry: (entry.sent_at, entry.file_number, entry.item.position)):
            self._by_key["reference", candidate.reference].append(candidate)
            self._by_key["person", candidate.item.content.person_id].append(candidate)
            self._by_key["employee", candidate.item.content.employee_number].append(candidate)
            self._by_key[candidate.sent_file, candidate.item.position].append(candidate)

    def find(self, line: AnswerLine) -> tuple[Candidate, ...]:
        """Return a line's candidates, in the order sent."""
        confirmation = line.confirmation
        named = [
            candidate
            for candidate in self._look_up(line)
            if (candidate.sent_file == line.sent_file if line.names_file else line.is_after(candidate))
        ]
        agreeing = [entry for entry in named if not find_disagreement(entry.item, confirmation)]
        at_position = [entry for entry in agreeing if confirmation.position in (0, entry.item.position)]
        if line.reference or line.is_exact:
            # Matching reports the disagreement, on the item that the line names.
            return tuple(at_position or agreeing or named[-1:])
        return tuple(entry for entry in at_position if confirmation.content.has_same_competence(entry.item.content))

    def _look_up(self, line: AnswerLine) -> list[Candidate]:
        content = line.confirmation.content
        if line.reference:
            return self._by_key["reference", line.reference]
        if line.is_exact:
            return self._by_key[line.sent_file, line.confirmation.position]
        if content.person_id:
            return self._by_key["person", content.person_id]
        return self._by_key["employee", content.employee_number] if content.employee_number else []


def is_in_sent_order(lines: Sequence[AnswerLine], index: CandidateIndex) -> bool:
    """Whether the lines of one file that have a single candidate follow the order of their items."""
    positions: dict[str, list[int]] = defaultdict(list)
    for candidates in map(index.find, lines):
        if len(candidates) == 1:
            positions[candidates[0].sent_file].append(candidates[0].item.position)
    return all(listed == sorted(listed) for listed in positions.values())


def place_lines(
    lines: Iterable[AnswerLine], index: CandidateIndex, abilities: Abilities, unordered_files: Container[str] = ()
) -> dict[Version, Placement]:
    """Place lines, which must include all that compete for an item. ``unordered_files`` are not in the order sent."""
    placements: dict[Version, Placement] = {}
    groups: dict[tuple[str, bool, tuple[Candidate, ...]], _Answer] = {}
    for line in sorted(lines, key=lambda entry: (entry.version.file_no, entry.version.file, entry.version.line)):
        candidates = index.find(line)
        if abilities.answers_have_summary and not line.names_file:
            placements[line.version] = Placement(anomaly=C.C108)
        elif not candidates:
            placements[line.version] = Placement(anomaly=_explain_miss(line))
        elif line.is_exact or line.confirmation.void or find_disagreement(candidates[0].item, line.confirmation):
            placements[line.version] = Placement(candidates[0])
        else:
            placements[line.version] = Placement(anomaly=C.C113)
            key = (line.version.file, line.names_file, candidates)
            groups.setdefault(key, _Answer([], candidates)).lines.append(line)
    pairing = _Pairing(abilities, unordered_files, placements.keys())
    for group in groups.values():
        pairing.add(group)
    return placements | pairing.list_placements()


def _explain_miss(line: AnswerLine) -> str:
    if line.names_file and not line.sent_file:
        return "" if line.has_summary else C.C101
    return C.C102 if line.reference else C.C114


class _Pairing:
    """Gives answers to records, in the order in which ESR wrote them."""

    def __init__(self, abilities: Abilities, unordered_files: Container[str], versions: Container[Version]) -> None:
        self._lists_every_record = abilities.answer_detail == "every_record"
        self._unordered_files = unordered_files
        self._versions = versions
        self._answers: dict[_Record, list[_Answer]] = defaultdict(list)
        self._undecided: dict[_Record, list[_Answer]] = defaultdict(list)

    def add(self, group: _Answer) -> None:
        """Pair a group's lines with their records, if that takes no guess."""
        newest = {_get_record(candidate): candidate for candidate in group.candidates}
        names_file = group.lines[0].names_file
        records = list(newest) if names_file else self._narrow(group, newest)
        if len(records) == 1:
            self._answers[records[0]].append(group)
        elif records:
            is_one_file = len({newest[record].sent_file for record in records}) == 1
            # Without a file's name, the answers that are missing may come in later files.
            answers = [] if names_file else self._undecided[records[0]]
            answers += _split(group, len(records) if is_one_file and not answers else 0)
            self._pair_in_order(answers, records)

    def list_placements(self) -> dict[Version, Placement]:
        """Give each record's newest answer to its newest send, because an earlier file may have been lost."""
        placements = {}
        for record, answers in self._answers.items():
            taken: set[Candidate] = set()
            for _, of_file in groupby(reversed(answers), key=lambda entry: entry.lines[0].version.file):
                taken_later = set(taken)
                for answer in of_file:
                    sends = _list_sends(answer, record)
                    candidate = next((send for send in reversed(sends) if send not in taken_later), sends[0])
                    taken.add(candidate)
                    for line in answer.lines:
                        placements[line.version] = Placement(candidate, relies_on_order=answer.relies_on_order)
        return placements

    def _narrow(self, group: _Answer, newest: dict[_Record, Candidate]) -> list[_Record]:
        """Return the records that lines without a file's name are about."""
        awaited = [record for record, candidate in newest.items() if self._is_awaited(candidate, group)]
        resent = [record for record in newest if 0 < len(self._answers[record]) < len(_list_sends(group, record))]
        outcome = _merge(group).outcome
        if resent and outcome.code == RecordCode.B208:  # ESR got both sends, and this is its answer to the second
            return resent
        repeated = [
            record for record in newest if any(_merge(last).outcome == outcome for last in self._answers[record][-1:])
        ]
        return awaited or repeated[-1:] or list(newest)

    def _is_awaited(self, candidate: Candidate, group: _Answer) -> bool:
        if candidate.item.outcome.state != "open" and candidate.item.version not in self._versions:
            return False
        return not any(
            candidate in answer.candidates and answer.lines[0].version.file != group.lines[0].version.file
            for answer in self._answers[_get_record(candidate)]
        )

    def _pair_in_order(self, answers: list[_Answer], records: Sequence[_Record]) -> None:
        if len(answers) != len(records) or not all(map(_list_sends, answers, records)):
            return
        outcomes = {_merge(answer).outcome for answer in answers}
        files = [answer.lines[0].version.file for answer in answers]
        relies_on_order = len(outcomes) > 1 and len(set(files)) < len(files)
        if relies_on_order and any(file in self._unordered_files for file in files):
            return
        # Among exceptions, a warning and a failure may both be about either item.
        if not self._lists_every_record and len({outcome.state for outcome in outcomes}) > 1:
            return
        for answer, record in zip(answers, records, strict=True):
            self._answers[record].append(answer._replace(relies_on_order=relies_on_order))
        answers.clear()


def _split(group: _Answer, expected: int) -> list[_Answer]:
    """Split lines into the ``expected`` number of like parts, or else wherever another record's answer must begin."""
    lines = group.lines
    if expected and len(lines) % expected == 0:
        size = len(lines) // expected
        outcomes = [(line.confirmation.outcome.state, line.confirmation.outcome.code) for line in lines]
        parts = [group._replace(lines=lines[start : start + size]) for start in range(0, len(lines), size)]
        has_mixed_ids = any(len(_list_record_ids(part.lines)) > 1 for part in parts)
        if size == 1 or (outcomes == outcomes[:size] * expected and not has_mixed_ids):
            return parts
    runs = [[lines[0]]]
    for line in lines[1:]:
        is_adjacent = line.version.line == runs[-1][-1].version.line + 1
        if is_adjacent and len(_list_record_ids([*runs[-1], line])) <= 1:
            runs[-1].append(line)
        else:
            runs.append([line])
    return [group._replace(lines=run) for run in runs]


def _list_record_ids(lines: Iterable[AnswerLine]) -> set[str]:
    return {line.confirmation.outcome.esr_record_id for line in lines} - {""}


def _get_record(candidate: Candidate) -> _Record:
    return _Record(candidate.reference, candidate.item.record_type)


def _list_sends(answer: _Answer, record: _Record) -> list[Candidate]:
    return [candidate for candidate in answer.candidates if _get_record(candidate) == record]


def _merge(answer: _Answer) -> RecordConfirmation:
    return merge_lines([line.confirmation for line in answer.lines])
