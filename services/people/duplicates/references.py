"""Keeps one reference for each person in a trust's own list, however it is spelled.

Spreadsheets and people write ``v-12`` for ``V-12``, and ``47`` for ``0047``. Case is ignored: the first known spelling
wins and keeps the account. Lost zeros could mean another person, so the record is rejected for review. So is another
person under a known reference, who would take over the first person's account and training.
"""

from collections import defaultdict
from collections.abc import Sequence
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.duplicates.identity import Entry, is_another_person
from services.people.record_parsing import parse_deletion, parse_fact
from shared.codes import LmsCode
from shared.db import locks
from shared.errors import RecordError
from shared.facts import Version
from shared.formats.parsing.cell_errors import restore_whole_number
from shared.records import Batch, Record

_ENTITY: Final = "non_staff"
_FIELD: Final = "reference"

_KnownReferences = dict[tuple[str, str], list[str]]
"""Known references, by trust and folded form."""

_Entries = dict[tuple[str, str], tuple[Version, Entry]]
"""The latest entry by (VPD, reference). Removed people are included because their accounts still exist."""


async def normalise_references(connection: AsyncConnection, batch: Batch) -> None:
    """Rewrite a batch's references to their known spelling, and reject those that may be another person's.

    Locks these trusts' lists until the transaction ends.
    """
    list_records = [record for record, _ in (*batch.facts, *batch.deletions) if record.entity == _ENTITY]
    if not list_records:
        return
    for vpd in sorted({record.message.vpd for record in list_records}):
        await locks.lock_for_transaction(connection, locks.make_references_key(vpd))
    known, entries = await _load_known(connection, list_records)
    resolved: dict[int, Record | RecordError] = {}
    for record in sorted(list_records, key=lambda item: item.version.order):
        result = _resolve_spelling(record, known)
        resolved[id(record)] = result if isinstance(result, RecordError) else _check_person(result, entries)
    _rebuild_batch(batch, resolved)


def _rebuild_batch(batch: Batch, resolved: dict[int, Record | RecordError]) -> None:
    """Replace a batch's records with their resolved versions, and move rejected ones to its errors."""
    facts, deletions = batch.facts, batch.deletions
    batch.facts, batch.deletions = [], []
    for record, fact in facts:
        result = resolved.get(id(record), record)
        if isinstance(result, RecordError):
            batch.faulty.append((record.message, result))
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


def _check_person(record: Record, entries: _Entries) -> Record | RecordError:
    """Return an error if the reference belongs to another person. Otherwise cache the record as the newest."""
    key, version = (record.message.vpd, record.fields[_FIELD]), record.version
    known_version, entry = entries.get(key, (version, {}))
    if known_version.file_no > version.file_no:  # superseded, so its identity does not matter
        return record
    same_file = known_version.file_no == version.file_no
    if known_version.order != version.order and is_another_person(entry, record.fields, same_file=same_file):
        where = f"line {known_version.line}" + ("" if same_file else " of an earlier list")
        return RecordError(LmsCode.L202, f"{_FIELD}: {LmsCode.L202.meaning}; see {where}")
    if record.action != "delete" and known_version.order <= version.order:
        entries[key] = (version, record.fields)
    return record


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
    entries: _Entries = {}
    for row in rows:
        known[row.vpd, row.folded].append(row.key)
        entries[row.vpd, row.key] = (Version(row.file, row.file_no, row.line), row.data)
    return known, entries


_SIMILAR_REFERENCES: Final = text(
    "WITH known AS MATERIALIZED (SELECT vpd, key, "
    "CASE WHEN key ~ '^[0-9]+([.]0+)?$' THEN ltrim(split_part(key, '.', 1), '0') ELSE lower(key) END "
    "AS folded FROM people.facts WHERE vpd = ANY(CAST(:vpd AS text[])) AND entity = 'non_staff') "
    "SELECT k.vpd, k.key, k.folded, f.file, f.file_no, f.line, f.data FROM known k "
    "JOIN unnest(CAST(:vpd AS text[]), CAST(:folded AS text[])) AS t(vpd, folded) USING (vpd, folded) "
    "CROSS JOIN LATERAL (SELECT file, file_no, line, data FROM people.facts "
    "WHERE (vpd, entity, key) = (k.vpd, 'non_staff', k.key) LIMIT 1) f ORDER BY 1, 2"
)
"""Cheap because a trust has few non-staff compared with staff, and the primary key starts with (vpd, entity)."""
