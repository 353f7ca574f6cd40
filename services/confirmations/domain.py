"""Matches ESR's confirmations to the items sent. No I/O, and the order of arrival does not matter.

An *item* is one record of a completion file. ESR confirms a record (``CFD``: reference, position, type, outcome) and a
whole file (``CFH``). A record confirmation takes precedence over a file confirmation, and the newest confirmation file
wins.

A ``CFD`` does not name its file: the nearest ``CFH`` above it does. One that arrives before that line, or before the
item, is parked. A wrong position still matches; a wrong file, record type or person does not. Each is reported once, as
a ``ConfirmationCode``. ``FAIL`` rejects every item that has no confirmation of its own, and ``DUPLICATE`` changes
nothing. Where ESR lists only exceptions, the other items are confirmed only if as many rejections came as the ``CFH``
counts, because a missing rejection could be about any of them.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, Literal

import msgspec

from shared.accounting import Fate
from shared.codes import ConfirmationCode as C
from shared.facts import Version

ItemState = Literal["open", "confirmed", "rejected"]
ConfirmationDetail = Literal["every_record", "exceptions_only", "file_only"]
"""The level of detail in a confirmation, set by ``control.confirm_detail`` in the profile."""

ItemKey = tuple[str, str, int]
"""Identifies an item by (trust, completion file, position)."""

WITHDRAWAL: Final = "withdrawal"

NO_VERSION: Final = Version("", 0, 0)
"""The version of an item that no line has confirmed."""


class CfdFields(msgspec.Struct, frozen=True, kw_only=True):
    """The fields used from a ``CFD`` record."""

    echoed_reference: str
    load_status: str
    record_position: str = ""
    confirmed_record_type: str = ""
    message_type: str = ""
    message_code: str = ""
    esr_record_id: str = ""
    person_id: str = ""


class CfhFields(msgspec.Struct, frozen=True, kw_only=True):
    """The fields used from a ``CFH`` record."""

    confirmed_file: str
    file_status: str
    message_code: str = ""
    records_success: str = ""
    records_warning: str = ""
    records_failed: str = ""


@dataclass(frozen=True, slots=True)
class ItemOutcome:
    """An item's state. ``code`` and ``esr_record_id`` come from ESR. ``warning`` means loaded with a warning."""

    state: ItemState = "open"
    code: str = ""
    warning: bool = False
    esr_record_id: str = ""


@dataclass(frozen=True, slots=True)
class SentItem:
    """One record of a completion file, with its outcome and the line that determined it."""

    position: int
    change: str = "new"
    outcome: ItemOutcome = ItemOutcome()
    version: Version = NO_VERSION
    own: bool = False
    """Whether the outcome comes from a confirmation of this record rather than of its file."""
    person_id: str = ""

    @property
    def record_type(self) -> str:
        """The ESR record type."""
        return "TCD" if self.change == WITHDRAWAL else "TCA"


@dataclass(frozen=True, slots=True)
class RecordConfirmation:
    """A ``CFD`` record. ``void`` means it follows a ``CFH`` whose records must be ignored."""

    version: Version
    outcome: ItemOutcome
    position: int = 0
    record_type: str = ""
    person_id: str = ""
    void: bool = False


@dataclass(frozen=True, slots=True)
class FileConfirmation:
    """A ``CFH`` record and the totals of the lines under it. Counts are (loaded, of which warned, refused)."""

    version: Version
    status: str
    code: str = ""
    counts: tuple[int, int, int] = (0, 0, 0)
    seen: tuple[int, int, int] = (0, 0, 0)
    complete: bool = False
    """Whether every record in the confirmation file has been processed."""


@dataclass(frozen=True, slots=True)
class ImpliedOutcome:
    """The outcome that a file confirmation implies for records with no confirmation of their own."""

    outcome: ItemOutcome
    version: Version


@dataclass(slots=True)
class MatchResult:
    """The result of matching the confirmations for one reference in one file."""

    items: list[SentItem] = field(default_factory=list)
    fates: dict[Version, Fate] = field(default_factory=dict)
    findings: set[tuple[Version, str]] = field(default_factory=set)


def parse_outcome(fields: CfdFields) -> ItemOutcome:
    """Return a record's outcome. Anything but success is a refusal, and only a success has an ID."""
    if fields.load_status == "SUCCESS":
        return ItemOutcome("confirmed", fields.message_code, fields.message_type == "WARNING", fields.esr_record_id)
    return ItemOutcome("rejected", fields.message_code)


def match_confirmations(
    items: Sequence[SentItem], confirmations: Sequence[RecordConfirmation], implied: ImpliedOutcome | None
) -> MatchResult:
    """Resolve the items of one reference in one file, given all confirmations of that reference and file."""
    result = MatchResult()
    matched: dict[int, list[RecordConfirmation]] = {item.position: [] for item in items}
    for confirmation in confirmations:
        if not items:
            result.fates[confirmation.version] = Fate.PARKED_NOTHING_SENT
        elif confirmation.void:
            result.fates[confirmation.version] = Fate.UNCHANGED
        else:
            _match(items, confirmation, matched, result)
    result.items = [_resolve_item(item, matched[item.position], implied, result) for item in items]
    return result


def files_naming_others(items: Sequence[SentItem], confirmations: Sequence[RecordConfirmation]) -> set[str]:
    """Return the confirmation files that name a different person under these items' reference."""
    return {
        confirmation.version.file
        for confirmation in confirmations
        if not confirmation.void and not _items_for_person(items, confirmation)
    }


def _items_for_person(items: Sequence[SentItem], confirmation: RecordConfirmation) -> list[SentItem]:
    return [item for item in items if not confirmation.person_id or confirmation.person_id == item.person_id]


def _match(
    items: Sequence[SentItem],
    confirmation: RecordConfirmation,
    matched: Mapping[int, list[RecordConfirmation]],
    result: MatchResult,
) -> None:
    person_items = _items_for_person(items, confirmation)
    typed = [item for item in person_items if confirmation.record_type in ("", item.record_type)]
    if not typed:
        result.findings.add((confirmation.version, C.C105 if person_items else C.C111))
        result.fates[confirmation.version] = Fate.PARKED_NOTHING_SENT
        return
    at_position = [item for item in typed if item.position == confirmation.position]
    if not at_position:
        result.findings.add((confirmation.version, C.C104))
    item = at_position[0] if at_position else min(typed, key=lambda candidate: candidate.position)
    matched[item.position].append(confirmation)


def _resolve_item(
    item: SentItem, confirmations: Sequence[RecordConfirmation], implied: ImpliedOutcome | None, result: MatchResult
) -> SentItem:
    if not confirmations:
        # A resolved item never reopens, even if the profile has changed since.
        return replace(item, outcome=implied.outcome, version=implied.version, own=False) if implied else item
    ordered = sorted(confirmations, key=lambda entry: (entry.version.order, entry.version.file))
    first = ordered[0]
    for before, confirmation in zip([None, *ordered], ordered, strict=False):
        same = before is not None and before.outcome == confirmation.outcome
        result.fates[confirmation.version] = Fate.UNCHANGED if same else Fate.SUPERSEDED
        if not same:
            first = confirmation
        if before is not None and (before.outcome.state, confirmation.outcome.state) == ("confirmed", "rejected"):
            result.findings.add((confirmation.version, C.C106))
    result.fates[first.version] = Fate.APPLIED
    return replace(item, outcome=first.outcome, version=first.version, own=True)
