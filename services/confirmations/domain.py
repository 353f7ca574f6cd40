"""Matches ESR's confirmations to the items sent. No I/O, and the order of arrival does not matter.

An *item* is one record of a completion file. ESR confirms a record (``CFD``: reference, position, type, outcome) and a
whole file (``CFH``). A record confirmation takes precedence over a file confirmation, and the newest confirmation file
wins. The rules are in ``docs/confirmations.md``.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, Literal

import msgspec

from shared.accounting import Fate
from shared.codes import ConfirmationCode as C
from shared.facts import Version

State = Literal["open", "confirmed", "rejected"]
Detail = Literal["every_record", "exceptions_only", "file_only"]
"""Which records a confirmation lists, by the profile (``control.confirm_detail``)."""

Key = tuple[str, str, int]
"""An item: (trust, completion file, position)."""

WITHDRAWAL: Final = "withdrawal"

NOTHING: Final = Version("", 0, 0)
"""The version of an item that no line has confirmed."""


class Said(msgspec.Struct, frozen=True, kw_only=True):
    """The fields used from a ``CFD`` record."""

    echoed_reference: str
    load_status: str
    record_position: str = ""
    confirmed_record_type: str = ""
    message_type: str = ""
    message_code: str = ""
    esr_record_id: str = ""
    person_id: str = ""


class SaidOfFile(msgspec.Struct, frozen=True, kw_only=True):
    """The fields used from a ``CFH`` record."""

    confirmed_file: str
    file_status: str
    message_code: str = ""
    records_success: str = ""
    records_warning: str = ""
    records_failed: str = ""


@dataclass(frozen=True, slots=True)
class Outcome:
    """An item's state. ``code`` and ``esr_record_id`` come from ESR. ``warning`` means loaded with a warning."""

    state: State = "open"
    code: str = ""
    warning: bool = False
    esr_record_id: str = ""


@dataclass(frozen=True, slots=True)
class Item:
    """One record of a completion file, with its outcome and the line that determined it."""

    position: int
    change: str = "new"
    outcome: Outcome = Outcome()
    version: Version = NOTHING
    own: bool = False
    """Whether the outcome comes from a confirmation of this record rather than of its file."""
    person_id: str = ""

    @property
    def record_type(self) -> str:
        """ESR's type of the record."""
        return "TCD" if self.change == WITHDRAWAL else "TCA"


@dataclass(frozen=True, slots=True)
class Answer:
    """A ``CFD`` record. ``void`` means it follows a ``CFH`` whose records must be ignored."""

    version: Version
    outcome: Outcome
    position: int = 0
    record_type: str = ""
    person_id: str = ""
    void: bool = False


@dataclass(frozen=True, slots=True)
class FileAnswer:
    """A ``CFH`` record and the totals of the lines under it. Counts are (loaded, of which warned, refused)."""

    version: Version
    status: str
    code: str = ""
    counts: tuple[int, int, int] = (0, 0, 0)
    seen: tuple[int, int, int] = (0, 0, 0)
    complete: bool = False
    """Whether every record of its confirmation file has been handled."""


@dataclass(frozen=True, slots=True)
class Whole:
    """The outcome that a file confirmation implies for records with no confirmation of their own."""

    outcome: Outcome
    version: Version


@dataclass(slots=True)
class Settled:
    """The result of matching the confirmations for one reference in one file."""

    items: list[Item] = field(default_factory=list)
    fates: dict[Version, Fate] = field(default_factory=dict)
    findings: set[tuple[Version, str]] = field(default_factory=set)


def outcome_of(said: Said) -> Outcome:
    """Return a record's outcome. Anything but success is a refusal, and only a success has an ID."""
    if said.load_status == "SUCCESS":
        return Outcome("confirmed", said.message_code, said.message_type == "WARNING", said.esr_record_id)
    return Outcome("rejected", said.message_code)


def settle(items: Sequence[Item], answers: Sequence[Answer], whole: Whole | None) -> Settled:
    """Resolve the items of one reference in one file, given all confirmations of that reference and file."""
    result = Settled()
    matched: dict[int, list[Answer]] = {item.position: [] for item in items}
    for answer in answers:
        if not items:
            result.fates[answer.version] = Fate.PARKED_NOTHING_SENT
        elif answer.void:
            result.fates[answer.version] = Fate.UNCHANGED
        else:
            _match(items, answer, matched, result)
    result.items = [_settled(item, matched[item.position], whole, result) for item in items]
    return result


def naming_others(items: Sequence[Item], answers: Sequence[Answer]) -> set[str]:
    """Return the confirmation files that name a different person under these items' reference."""
    return {answer.version.file for answer in answers if not answer.void and not _theirs(items, answer)}


def _theirs(items: Sequence[Item], answer: Answer) -> list[Item]:
    return [item for item in items if not answer.person_id or answer.person_id == item.person_id]


def _match(items: Sequence[Item], answer: Answer, matched: Mapping[int, list[Answer]], result: Settled) -> None:
    theirs = _theirs(items, answer)
    typed = [item for item in theirs if answer.record_type in ("", item.record_type)]
    if not typed:
        result.findings.add((answer.version, C.C105 if theirs else C.C111))
        result.fates[answer.version] = Fate.PARKED_NOTHING_SENT
        return
    at_place = [item for item in typed if item.position == answer.position]
    if not at_place:
        result.findings.add((answer.version, C.C104))
    item = at_place[0] if at_place else min(typed, key=lambda one: one.position)
    matched[item.position].append(answer)


def _settled(item: Item, answers: Sequence[Answer], whole: Whole | None, result: Settled) -> Item:
    if not answers:
        # A resolved item never reopens, even if the profile has changed since.
        return replace(item, outcome=whole.outcome, version=whole.version, own=False) if whole else item
    ordered = sorted(answers, key=lambda one: (one.version.order, one.version.file))
    first = ordered[0]
    for before, answer in zip([None, *ordered], ordered, strict=False):
        same = before is not None and before.outcome == answer.outcome
        result.fates[answer.version] = Fate.UNCHANGED if same else Fate.SUPERSEDED
        if not same:
            first = answer
        if before is not None and (before.outcome.state, answer.outcome.state) == ("confirmed", "rejected"):
            result.findings.add((answer.version, C.C106))
    result.fates[first.version] = Fate.APPLIED
    return replace(item, outcome=first.outcome, version=first.version, own=True)
