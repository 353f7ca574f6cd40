"""Formats dead letters for display: no personal data in lists, and values masked unless revealed."""

from collections.abc import Sequence
from typing import Final

import msgspec

from services.console import store
from services.console.codes import code_advice, code_meaning
from services.console.dead_letters.validation import RecordValidator
from shared.contracts.administration import dead_letters as contract
from shared.messaging.message import Message

MASK: Final = "***"


def to_summary(row: store.AnyRow) -> contract.LetterSummary:
    """Return a dead letter for a list, without personal data."""
    derived = {
        "meaning": code_meaning(row.code),
        "advice": code_advice(row.code),
        "replays": row.replay,
        "edited": row.edited is not None,
    }
    return contract.LetterSummary.model_validate(row._asdict() | derived)


def to_detail(row: store.AnyRow, *, reveal: bool, schemas: RecordValidator | None = None) -> contract.LetterDetail:
    """Return a dead letter with its record's column names, and the values only with ``reveal``.

    ``faults`` has the validation errors of the record as it would be replayed now.
    """
    message = store.decode_current(row)
    fields = decode_fields(message)
    findings = (schemas or RecordValidator()).check(message)
    faults = [
        contract.RecordFault(code=item.code, column=item.column, text=item.text, advice=code_advice(item.code))
        for item in findings
    ]
    return contract.LetterDetail(
        **dict(to_summary(row)), columns=fields if reveal else dict.fromkeys(fields, MASK), faults=faults
    )


def to_edit_history(row: store.AnyRow, edits: Sequence[store.AnyRow], *, reveal: bool) -> list[contract.LetterEdit]:
    """Return each edit with its changes from the previous version."""
    before, entries = store.decode_original(row), []
    for edit in edits:
        after = msgspec.structs.replace(before, body=edit.body)
        changes = _diff_fields(decode_fields(before), decode_fields(after), reveal=reveal)
        entries.append(contract.LetterEdit(**edit._asdict(), changes=changes))
        before = after
    return entries


def decode_fields(message: Message) -> dict[str, str]:
    """Return a record's columns; empty if the message is not a record."""
    try:
        return msgspec.json.decode(message.body, type=dict[str, str])
    except msgspec.DecodeError:
        return {}


def _diff_fields(before: dict[str, str], after: dict[str, str], *, reveal: bool) -> list[contract.ColumnChange]:
    return [
        contract.ColumnChange(column=name, before=_mask(before.get(name), reveal), after=_mask(after.get(name), reveal))
        for name in sorted(before.keys() | after.keys())
        if before.get(name) != after.get(name)
    ]


def _mask(value: str | None, reveal: bool) -> str | None:
    return value if reveal or value is None else MASK
