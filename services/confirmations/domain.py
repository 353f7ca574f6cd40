"""Matches ESR's confirmations to the items sent. No I/O, and the order of arrival does not matter.

An *item* is one record of a completion file. ESR confirms a record in one or more *lines*, and a whole file in a
*summary*. A line takes precedence over a summary, and the newest confirmation file wins.

Lines are matched by their file and reference, which ``matching.placement`` finds if they are not given. A line that
arrives before its summary or its item is parked. With a reference, a wrong position still matches; a wrong file, record
type, person, competence or date does not. Each is reported once, as an anomaly. A summary's ``FAIL`` rejects every item
that has no line of its own, and ``DUPLICATE`` changes nothing. Where ESR lists only exceptions, the other items are
confirmed only if every line is stored and matched, because a missing rejection could be about any of them.
"""

import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby
from typing import Final, Literal, NamedTuple

import msgspec

from shared.accounting import Fate
from shared.codes import ConfirmationCode as C
from shared.contracts.completions.confirmation_codes.descriptions import is_classified
from shared.contracts.completions.confirmation_codes.remedies import get_remedy
from shared.facts import Version

ItemState = Literal["open", "confirmed", "rejected"]

ItemKey = tuple[str, str, int]
"""Identifies an item by (trust, completion file, position)."""

WITHDRAWAL: Final = "withdrawal"

NO_VERSION: Final = Version("", 0, 0)
"""The version of an item that no line has confirmed."""


class RecordFields(msgspec.Struct, frozen=True, kw_only=True):
    """The fields used from a ``confirmation`` record."""

    load_status: str
    echoed_reference: str = ""
    record_position: str = ""
    confirmed_record_type: str = ""
    message_type: str = ""
    message_code: str = ""
    esr_record_id: str = ""
    message_text: str = ""
    person_id: str = ""
    employee_number: str = ""
    competence_id: str = ""
    competence_name: str = ""
    date_from: str = ""
    confirmed_file: str = ""
    confirmed_number: str = ""


class SummaryFields(msgspec.Struct, frozen=True, kw_only=True):
    """The fields used from a ``confirmation_file`` record."""

    file_status: str
    confirmed_file: str = ""
    confirmed_number: str = ""
    message_text: str = ""
    message_code: str = ""
    records_success: str = ""
    records_warning: str = ""
    records_failed: str = ""
    records_listed: str = ""


class RecordContent(NamedTuple):
    """Whom and what an item or a line is about. An empty value is unknown.

    An ID decides where both sides have one, because ESR may have changed a number or a name since the item was sent.
    """

    person_id: str = ""
    employee_number: str = ""
    competence_id: str = ""
    competence_name: str = ""
    achieved_on: str = ""

    def has_same_person(self, other: "RecordContent") -> bool | None:
        """Compare the people, or return None if they cannot be compared."""
        by_id = _compare(self.person_id, other.person_id)
        return _compare(self.employee_number, other.employee_number) if by_id is None else by_id

    def has_same_competence(self, other: "RecordContent") -> bool | None:
        """Compare the competences, or return None if they cannot be compared."""
        by_id = _compare(self.competence_id, other.competence_id)
        return _compare(_simplify(self.competence_name), _simplify(other.competence_name)) if by_id is None else by_id


def _compare(value: str, other: str) -> bool | None:
    return value == other if value and other else None


def _simplify(name: str) -> str:
    """Drop the capitals, accents and punctuation, which a file's encoding and delimiter may have changed."""
    return "".join(filter(str.isalnum, unicodedata.normalize("NFKD", name).casefold()))


NO_CONTENT: Final = RecordContent()


class RecordCounts(NamedTuple):
    """A summary's numbers of records, and of the lines about them. None is a count that ESR does not give."""

    loaded: int | None = None
    warned: int | None = None
    """These are among the loaded."""
    refused: int | None = None
    lines: int | None = None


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
    content: RecordContent = NO_CONTENT

    @property
    def record_type(self) -> str:
        """The stored value that tells a withdrawal from a completion."""
        return "TCD" if self.change == WITHDRAWAL else "TCA"


@dataclass(frozen=True, slots=True)
class RecordConfirmation:
    """A line about one record. ``void`` means it belongs to a summary whose lines must be ignored."""

    version: Version
    outcome: ItemOutcome
    position: int = 0
    record_type: str = ""
    content: RecordContent = NO_CONTENT
    void: bool = False


@dataclass(frozen=True, slots=True)
class FileConfirmation:
    """A summary, with its own counts and those ``seen`` in its lines."""

    version: Version
    status: str
    code: str = ""
    counts: RecordCounts = field(default_factory=RecordCounts)
    seen: RecordCounts = field(default_factory=RecordCounts)
    complete: bool = False
    """Whether every record in the confirmation file has been processed."""
    has_unmatched_lines: bool = False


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


def parse_outcome(status: str, level: str, code: str, esr_record_id: str) -> ItemOutcome:
    """Return a record's outcome. Only a success has an ID."""
    if status == "SUCCESS":
        return ItemOutcome("confirmed", code, level == "WARNING", esr_record_id)
    return ItemOutcome("rejected", code)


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


def find_disagreement(item: SentItem, confirmation: RecordConfirmation) -> str:
    """Return the anomaly code for what a line says that is not true of an item, or an empty string."""
    content = confirmation.content
    if content.has_same_person(item.content) is False:
        return C.C111
    if confirmation.record_type not in ("", item.record_type):
        return C.C105
    has_same_date = _compare(content.achieved_on, item.content.achieved_on)
    return C.C112 if False in (content.has_same_competence(item.content), has_same_date) else ""


def merge_lines(lines: Sequence[RecordConfirmation]) -> RecordConfirmation:
    """Return the one answer that a file's lines about an item amount to: its gravest line, with ESR's record ID."""
    if len(lines) == 1:
        return lines[0]
    ranked = sorted(lines, key=_rank, reverse=True)
    gravest = ranked[0]
    record_id = next(filter(None, (line.outcome.esr_record_id for line in ranked)), "")
    warning = gravest.outcome.state == "confirmed" and any(line.outcome.warning for line in lines)
    return replace(gravest, outcome=replace(gravest.outcome, esr_record_id=record_id, warning=warning))


def _rank(line: RecordConfirmation) -> tuple[int, ...]:
    code = line.outcome.code
    is_failure = line.outcome.state == "rejected"
    needs_remedy = is_failure and get_remedy(code) != "settled"
    return is_failure, is_classified(code), bool(code), needs_remedy, line.outcome.warning, -line.version.line


def _match(
    items: Sequence[SentItem],
    confirmation: RecordConfirmation,
    matched: Mapping[int, list[RecordConfirmation]],
    result: MatchResult,
) -> None:
    agreeing = [item for item in items if not find_disagreement(item, confirmation)]
    if not agreeing:
        result.findings.add((confirmation.version, find_disagreement(items[0], confirmation)))
        result.fates[confirmation.version] = Fate.PARKED_NOTHING_SENT
        return
    at_position = [item for item in agreeing if item.position == confirmation.position]
    if confirmation.position and not at_position:
        result.findings.add((confirmation.version, C.C104))
    item = at_position[0] if at_position else min(agreeing, key=lambda candidate: candidate.position)
    matched[item.position].append(confirmation)


def _resolve_item(
    item: SentItem, confirmations: Sequence[RecordConfirmation], implied: ImpliedOutcome | None, result: MatchResult
) -> SentItem:
    if not confirmations:
        # A resolved item never reopens, even if the profile has changed since.
        return replace(item, outcome=implied.outcome, version=implied.version, own=False) if implied else item
    lines = sorted(confirmations, key=lambda entry: (entry.version.file_no, entry.version.file))
    ordered = [merge_lines(list(of_file)) for _, of_file in groupby(lines, key=lambda entry: entry.version.file)]
    fates: dict[str, Fate] = {}
    first = ordered[0]
    for before, confirmation in zip([None, *ordered], ordered, strict=False):
        same = before is not None and before.outcome == confirmation.outcome
        fates[confirmation.version.file] = Fate.UNCHANGED if same else Fate.SUPERSEDED
        if not same:
            first = confirmation
        if before is not None and (before.outcome.state, confirmation.outcome.state) == ("confirmed", "rejected"):
            result.findings.add((confirmation.version, C.C106))
    fates[first.version.file] = Fate.APPLIED
    result.fates |= {line.version: fates[line.version.file] for line in lines}
    return replace(item, outcome=first.outcome, version=first.version, own=True)
