"""Keeps one reference for each person in a trust's own list, however it is spelled.

Spreadsheets and people write ``v-12`` for ``V-12``, and ``47`` for ``0047``. Case is ignored: the first known spelling
wins and keeps the account. Lost zeros could mean another person, so the record is rejected for review. So is another
person under a known reference, who would take over the first person's account and training, and a row that would give
someone new access without saying until when.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.non_staff import ENTITY, find_continued, is_absent, list_entries
from services.people.duplicates.identity import is_another_person
from services.people.record_parsing import parse_deletion, parse_fact
from shared.codes import LmsCode
from shared.db import locks
from shared.errors import RecordError
from shared.facts import Fact, Version, newest
from shared.formats.parsing.cell_errors import restore_whole_number
from shared.records import Batch, Record

_FIELD: Final = "reference"

_KnownReferences = dict[tuple[str, str], list[str]]
"""Known references, by trust and folded form."""


@dataclass(slots=True)
class _History:
    """The rows of one reference. Those before a removal are included, because the account still exists."""

    rows: list[Fact] = field(default_factory=list)
    removed_at: tuple[int, int] = (0, 0)


_Entries = defaultdict[tuple[str, str], _History]
"""By VPD and reference."""


async def normalise_references(connection: AsyncConnection, batch: Batch) -> None:
    """Rewrite a batch's references to their known spelling, and reject those that may be another person's.

    Locks these trusts' lists until the transaction ends.
    """
    list_records = [record for record, _ in (*batch.facts, *batch.deletions) if record.entity == ENTITY]
    if not list_records:
        return
    for vpd in sorted({record.message.vpd for record in list_records}):
        await locks.lock_for_transaction(connection, locks.make_references_key(vpd))
    known, entries = await _load_known(connection, list_records)
    resolved: dict[int, Record | RecordError] = {}
    for record in sorted(list_records, key=lambda item: item.version.order):
        result = _resolve_spelling(record, known)
        if not isinstance(result, RecordError):
            result = _add_to_history(result, entries[result.message.vpd, result.fields[_FIELD]])
        resolved[id(record)] = result
    _rebuild_batch(batch, resolved)


def _rebuild_batch(batch: Batch, resolved: dict[int, Record | RecordError]) -> None:
    """Replace a batch's records with their resolved versions, and move rejected ones to its errors."""
    facts, deletions = batch.facts, batch.deletions
    batch.facts, batch.deletions = [], []
    for record, fact in facts:
        result = resolved.get(id(record), record)
        if isinstance(result, RecordError):
            batch.faulty.append((record.message, result))
        elif result.action == "delete":
            batch.deletions.append((result, parse_deletion(result)))
        else:
            batch.facts.append((result, fact if result is record else parse_fact(result)))
    for record, deletion in deletions:
        result = resolved.get(id(record), record)
        if isinstance(result, RecordError):
            batch.faulty.append((record.message, result))
        else:
            batch.deletions.append((result, deletion if result is record else parse_deletion(result)))


def _resolve_spelling(record: Record, known: _KnownReferences) -> Record | RecordError:
    vpd, reference = record.message.vpd, record.fields[_FIELD]
    similar = known[vpd, _fold(reference)]
    if reference in similar:
        return record
    same = [spelling for spelling in similar if spelling.lower() == reference.lower()]
    if len(same) == 1:
        return msgspec.structs.replace(record, fields=record.fields | {_FIELD: same[0]})
    if similar:
        return RecordError(LmsCode.L201, f"{_FIELD}: {LmsCode.L201.meaning}")
    if record.action != "delete":
        similar.append(reference)
    return record


def _add_to_history(record: Record, history: _History) -> Record | RecordError:
    """Return the record to store, or why it is rejected."""
    earlier = [row for row in history.rows if row.version.order != record.version.order]
    if earlier and newest(earlier).file_no <= record.version.file_no:  # or else its identity does not matter
        result = _check_person(record, earlier) or _check_end(record, earlier, history.removed_at)
        if isinstance(result, RecordError):
            return result
        record = result
    if record.action == "delete":
        history.removed_at = max(history.removed_at, record.version.order)
    else:
        history.rows.append(parse_fact(record))
    return record


def _check_person(record: Record, earlier: Sequence[Fact]) -> RecordError | None:
    """Return an error if the reference belongs to another person."""
    entries = [msgspec.to_builtins(entry) for entry in list_entries(earlier)]
    known = next((entry for entry in entries if entry["start"] == record.fields.get("start")), entries[-1])
    version = newest(earlier)
    same_file = version.file_no == record.version.file_no
    if not is_another_person(known, record.fields, same_file=same_file):
        return None
    where = f"line {version.line}" + ("" if same_file else " of an earlier list")
    return RecordError(LmsCode.L202, f"{_FIELD}: {LmsCode.L202.meaning}; see {where}")


def _check_end(record: Record, earlier: Sequence[Fact], removed_at: tuple[int, int]) -> Record | RecordError:
    """A list without the column ``end`` gives nobody access again, unless its column ``action`` lifts a removal."""
    if record.action == "delete" or not is_absent(record.fields, "end"):
        return record
    start = date.fromisoformat(record.fields["start"])
    live = [row for row in earlier if row.version.order > removed_at]
    if live:
        is_known = find_continued(list_entries(live), start) is not None
    elif is_absent(record.fields, "action"):
        is_known = any(entry.start == start for entry in list_entries(earlier))
        record = msgspec.structs.replace(record, action="delete")
    else:
        return record
    return record if is_known else RecordError(LmsCode.L203, f"start: {LmsCode.L203.meaning}")


def _fold(reference: str) -> str:
    """Return the form that a reference shares with its likely misspellings."""
    number = restore_whole_number(reference)
    return number.lstrip("0") if number.isdecimal() else reference.lower()


async def _load_known(connection: AsyncConnection, list_records: Sequence[Record]) -> tuple[_KnownReferences, _Entries]:
    keys = sorted({(record.message.vpd, _fold(record.fields[_FIELD])) for record in list_records})
    rows = await connection.execute(
        _SIMILAR_REFERENCES, {"vpd": [vpd for vpd, _ in keys], "folded": [spelling for _, spelling in keys]}
    )
    known: _KnownReferences = defaultdict(list)
    entries: _Entries = defaultdict(_History)
    for row in rows:
        if (row.vpd, row.key) not in entries:
            known[row.vpd, row.folded].append(row.key)
        history = entries[row.vpd, row.key]
        version = Version(row.file, row.file_no, row.line)
        history.rows.append(Fact(row.vpd, ENTITY, row.key, "", "", version, row.data))
        history.removed_at = (row.removed_file_no or 0, row.removed_line or 0)
    return known, entries


_SIMILAR_REFERENCES: Final = text(
    "WITH known AS MATERIALIZED (SELECT vpd, key, file, file_no, line, data, "
    "CASE WHEN key ~ '^[0-9]+([.]0+)?$' THEN ltrim(split_part(key, '.', 1), '0') ELSE lower(key) END "
    "AS folded FROM people.facts WHERE vpd = ANY(CAST(:vpd AS text[])) AND entity = 'non_staff') "
    "SELECT k.*, d.file_no AS removed_file_no, d.line AS removed_line FROM known k "
    "JOIN unnest(CAST(:vpd AS text[]), CAST(:folded AS text[])) AS t(vpd, folded) USING (vpd, folded) "
    "LEFT JOIN LATERAL (SELECT file_no, line FROM people.deletions "
    "WHERE (vpd, entity, key) = (k.vpd, 'non_staff', k.key) LIMIT 1) d ON true ORDER BY 1, 2"
)
"""Cheap because a trust has few non-staff compared with staff, and the primary key starts with (vpd, entity)."""
