"""Works out which completions the LMS holds, and which it has removed, from one person's facts. No I/O.

A report that merely stops showing a completion removes nothing: that is also what expiry, unassignment and a restored
LMS look like. Only an explicit removal or withdrawal does.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from datetime import date, timedelta
from typing import Final

import msgspec

from services.competency.training.translation.training_records import Completion, ReportRow
from shared.facts import Fact, Version
from shared.lms.files.plausible import find_impossible_date

CertificationDay = tuple[str, date]
"""The unit of training in an LMS. Two completions of one certification on one day are the same training."""

REJECTED: Final = "rejected"
"""The key that marks the fact of a removal or withdrawal which an operator has rejected."""

NAMED_AS: Final = "named_as"
"""The key that tells apart a person's report rows under each employee number, and under their account's key."""

_NO_ORDER: Final = (-1, -1)


class LmsRecord(msgspec.Struct, gc=False):
    """A completion, with what all the facts about it say."""

    fact: Fact
    completion: Completion
    day: date
    origin: str = ""
    last_expiry: date | None = None
    is_undated: bool = False
    earlier_days: tuple[date, ...] = ()
    """The days that it had before someone edited it, the latest first."""
    impossible_day: date | None = None
    """The day that someone has changed it to, if that cannot be right. The edit is then not applied."""
    basis: str = ""
    """The last basis reported for its day. A row without one, or a completion file, takes nothing away."""

    @property
    def certification_day(self) -> CertificationDay:
        """The certification and UK day."""
        return (self.completion.certification_idnumber, self.day)


@dataclass(frozen=True, slots=True)
class LmsRecords:
    """One person's records in the LMS."""

    live: list[LmsRecord] = field(default_factory=list)
    removed: list[LmsRecord] = field(default_factory=list)
    """One record for each day that a report says was removed or re-dated. Its fact is the one that says so."""
    withdrawals: list[LmsRecord] = field(default_factory=list)
    """The withdrawals in completion files."""
    matched_withdrawals: set[str] = field(default_factory=set)
    """The keys of withdrawals that apply to a completion whose time was written differently."""
    rows: list[tuple[Version, ReportRow]] = field(default_factory=list)


def read_lms_records(facts: Iterable[Fact], today: date | None = None) -> LmsRecords:
    """Return the LMS's records. A report row counts as a completion unless a completion file already has it."""
    records = LmsRecords()
    by_key: dict[str, LmsRecord] = {}
    rows: list[tuple[Fact, ReportRow]] = []
    for fact in facts:
        if fact.entity == "completion":
            completion = msgspec.convert(fact.data, Completion)
            if completion.has_day:
                by_key[completion.key] = LmsRecord(fact, completion, completion.day, "", completion.expires_on)
        elif fact.entity == "certification":
            rows.append((fact, msgspec.convert(fact.data, ReportRow)))
    if not by_key and not rows:
        return records
    rows.sort(key=lambda pair: pair[0].version.order)
    rows = list(_skip_renamed(rows))
    records.rows.extend((fact.version, row) for fact, row in rows if row.status != "removed")
    _undo_rejected_withdrawals(by_key)
    records.removed.extend(_merge_rows(by_key, rows, today))
    _choose_expiries(by_key, [row for _, row in records.rows])
    _add_bases(by_key.values(), [row for _, row in records.rows])
    records.withdrawals.extend(record for record in by_key.values() if record.completion.withdrawn)
    for record in by_key.values():
        if record.completion.withdrawn:
            continue
        matches = [item.completion.key for item in records.withdrawals if _is_withdrawn_by(record, item)]
        records.matched_withdrawals.update(matches)
        if not matches:
            records.live.append(record)
    return records


def find_removal_facts(facts: Iterable[Fact], day: CertificationDay) -> list[Fact]:
    """Return the facts that remove or withdraw the completions of a day."""
    records = read_lms_records(facts)
    return [
        record.fact
        for record in (*records.removed, *records.withdrawals)
        if (record.completion.certification_idnumber.lower(), record.day) == (day[0].lower(), day[1])
    ]


def _skip_renamed(rows: Iterable[tuple[Fact, ReportRow]]) -> Iterator[tuple[Fact, ReportRow]]:
    """Leave out that a row has gone if the report has it under another ID number, as after an applicant's hire."""
    names: dict[str, str] = {}
    for fact, row in rows:
        name = fact.data.get(NAMED_AS, "")
        if row.status not in ("gone", "history", "removed"):
            names[row.certification_idnumber] = name
        if row.status != "gone" or names.get(row.certification_idnumber, name) == name:
            yield fact, row


def _undo_rejected_withdrawals(by_key: dict[str, LmsRecord]) -> None:
    """Turn a rejected withdrawal back into the completion that it overwrote, unless that had another key."""
    for key, record in [item for item in by_key.items() if REJECTED in item[1].fact.data]:
        del by_key[key]
        if all(other.certification_day != record.certification_day for other in by_key.values()):
            record.completion = msgspec.structs.replace(record.completion, withdrawn="")
            by_key[key] = record


def _merge_rows(
    by_key: dict[str, LmsRecord], rows: list[tuple[Fact, ReportRow]], today: date | None
) -> list[LmsRecord]:
    """Apply report rows, oldest first, to the completions in ``by_key``. Return the days that are now removed."""
    reported_at = {key: record.fact.version.order for key, record in by_key.items()}
    removals: dict[CertificationDay, LmsRecord] = {}
    replaced: dict[CertificationDay, date] = {}
    for fact, row in rows:
        completion = row.completion
        if completion is None or not completion.has_day:
            continue
        is_undated = row.status in ("assigned", "expired") and row.expires_on is None
        record = LmsRecord(fact, completion, completion.day, row.origin, row.expires_on, is_undated)
        if row.replaces is not None:
            replaced[record.certification_day] = row.replaces
        if row.status == "removed":
            removals[record.certification_day] = record
            if REJECTED in fact.data:
                del removals[record.certification_day]
            continue
        _merge_record(by_key, record)
        if row.relisted:  # a restore brings back what was removed or corrected after the backup
            continue
        reported_at[completion.key] = max(reported_at.get(completion.key, _NO_ORDER), fact.version.order)
        if row.replaces is not None:  # one row says both, so the edit never looks like an addition
            removals[row.certification_idnumber, row.replaces] = LmsRecord(fact, completion, row.replaces, row.origin)
    if replaced:
        for record in (*by_key.values(), *removals.values()):
            record.earlier_days = _follow_edits(record.certification_day, replaced)
        _suspend_impossible_edits(by_key, removals, reported_at, today)
    return _apply_removals(by_key, removals, reported_at) if removals else []


def _suspend_impossible_edits(
    by_key: dict[str, LmsRecord],
    removals: dict[CertificationDay, LmsRecord],
    reported_at: dict[str, tuple[int, int]],
    today: date | None,
) -> None:
    """Keep a completion's last possible date while the LMS shows an impossible one, such as a mistyped year."""
    for key, edited in list(by_key.items()):
        if not edited.earlier_days or not find_impossible_date(edited.day, edited.completion.expires_on, today):
            continue
        del by_key[key]
        removal = removals.get(edited.certification_day)
        if removal and reported_at.get(key, _NO_ORDER) < removal.fact.version.order:
            continue  # it has been changed again, or removed
        name = edited.completion.certification_idnumber
        last_day = next((day for day in edited.earlier_days if not find_impossible_date(day, None, today)), None)
        for record in by_key.values():
            if record.certification_day == (name, last_day):
                removals.pop(record.certification_day, None)
                record.impossible_day = edited.day


def _apply_removals(
    by_key: dict[str, LmsRecord], removals: dict[CertificationDay, LmsRecord], reported_at: dict[str, tuple[int, int]]
) -> list[LmsRecord]:
    """Delete the completions last reported before their day was removed. Return the days that have none left."""
    for key, record in list(by_key.items()):
        removal = removals.get(record.certification_day)
        if removal and not record.completion.withdrawn and reported_at.get(key, _NO_ORDER) < removal.fact.version.order:
            del by_key[key]
    remaining = {record.certification_day for record in by_key.values()}
    return [record for day, record in removals.items() if day not in remaining]


def _merge_record(by_key: dict[str, LmsRecord], record: LmsRecord) -> None:
    """Add a newer report row to what is known of its completion."""
    known = by_key.setdefault(record.completion.key, record)
    if known.fact.entity == "certification":
        known.fact, known.completion = record.fact, record.completion
        known.last_expiry = record.last_expiry or known.last_expiry
    else:
        known.last_expiry = known.last_expiry or record.last_expiry
    known.origin = known.origin or record.origin
    known.is_undated = known.is_undated and record.is_undated


def _choose_expiries(by_key: dict[str, LmsRecord], rows: list[ReportRow]) -> None:
    """Give each completion that has both a current and a history row one expiry, whichever of them was read last."""
    history: dict[str, date] = {}
    as_current: dict[str, ReportRow] = {}
    newest: dict[tuple[str, str], ReportRow] = {}
    for row in rows:
        completion = row.completion
        if row.status != "history":
            newest[row.user_idnumber, row.certification_idnumber] = row
            if completion:
                as_current[completion.key] = row
        elif completion and row.expires_on:
            history[completion.key] = row.expires_on
    for key in history.keys() & as_current.keys() & by_key.keys():
        record, row, expiry = by_key[key], as_current[key], history[key]
        if record.fact.entity != "certification":
            continue
        if row.expires_on and row.status == "window-open":
            # The history has the expiry with which the window opened. A later one is only more time to retrain.
            expiry = min(expiry, row.expires_on)
        elif row.expires_on and row is newest[row.user_idnumber, row.certification_idnumber]:
            expiry = row.expires_on
        record.completion, record.last_expiry = msgspec.structs.replace(record.completion, expires_on=expiry), expiry


def _add_bases(records: Iterable[LmsRecord], rows: Iterable[ReportRow]) -> None:
    bases: dict[CertificationDay, str] = {}
    for row in rows:
        if not row.basis:
            continue
        completion = row.completion
        if completion and completion.has_day:
            bases[row.certification_idnumber, completion.day] = row.basis
    for record in records:
        record.basis = bases.get(record.certification_day, "")


def _follow_edits(start: CertificationDay, replaced: dict[CertificationDay, date]) -> tuple[date, ...]:
    certification, day = start
    days = [day]
    earlier = replaced.get(start)
    while earlier is not None and earlier not in days:
        days.append(earlier)
        earlier = replaced.get((certification, earlier))
    return tuple(days[1:])


def _is_withdrawn_by(record: LmsRecord, withdrawal: LmsRecord) -> bool:
    """Whether a later withdrawal names this completion with a time that was rounded or cut, as spreadsheets do."""
    if record.certification_day != withdrawal.certification_day:
        return False
    if withdrawal.fact.version.order < record.fact.version.order and record.fact.entity == "completion":
        return False
    exact, written = (item.completion.local_time.replace(tzinfo=None) for item in (record, withdrawal))
    if (written.hour, written.minute, written.second) == (0, 0, 0):
        return exact == written or record.completion.reference == withdrawal.completion.reference
    precision = timedelta(seconds=1) if written.second else timedelta(minutes=1)
    return abs(exact - written) < precision
