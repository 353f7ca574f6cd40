"""Formats dead letters for display: no personal data in lists, and values masked unless revealed."""

from collections.abc import Sequence
from typing import Any, Final

import msgspec

from services.console import store
from services.console.dead_letters.validation import RecordValidator, get_advice, get_meaning
from shared.messaging.message import Message

MASK: Final = "***"


def to_summary(row: store.AnyRow) -> dict[str, Any]:
    """Return a dead letter for a list, without personal data."""
    return {
        "vpd": row.vpd,
        "id": row.id,
        "state": row.state,
        "code": row.code,
        "reason": row.reason,
        "meaning": get_meaning(row.code),
        "advice": get_advice(row.code),
        "type": row.type,
        "queue": row.queue,
        "cause": row.cause,
        "file": row.file,
        "line": row.line,
        "failures": row.failures,
        "replays": row.replay,
        "first_at": row.first_at.isoformat(),
        "last_at": row.last_at.isoformat(),
        "sent_at": row.sent_at.isoformat() if row.sent_at else None,
        "closed_at": row.closed_at.isoformat() if row.closed_at else None,
        "outcome": row.outcome,
        "edited": row.edited is not None,
        "edits": row.edits,
        "assignee": row.assignee,
        "hold_until": row.hold_until.isoformat() if row.hold_until else None,
        "ticket": row.ticket,
    }


def to_detail(row: store.AnyRow, *, reveal: bool, schemas: RecordValidator | None = None) -> dict[str, Any]:
    """Return a dead letter with its record's column names, and the values only with ``reveal``.

    ``findings`` has the validation errors of the record as it would be replayed now.
    """
    message = store.decode_current(row)
    fields = decode_fields(message)
    findings = (schemas or RecordValidator()).check(message)
    shown = {
        "columns": fields if reveal else dict.fromkeys(fields, MASK),
        "faults": [finding.as_json for finding in findings],
    }
    return to_summary(row) | shown


def to_edit_history(row: store.AnyRow, edits: Sequence[store.AnyRow], *, reveal: bool) -> list[dict[str, Any]]:
    """Return each edit with its changes from the previous version."""
    before, entries = store.decode_original(row), []
    for edit in edits:
        after = msgspec.structs.replace(before, body=edit.body)
        entries.append(
            {
                "number": edit.number,
                "at": edit.at.isoformat(),
                "who": edit.who,
                "why": edit.why,
                "changes": _diff_fields(decode_fields(before), decode_fields(after), reveal=reveal),
            }
        )
        before = after
    return entries


def decode_fields(message: Message) -> dict[str, str]:
    """Return a record's columns; empty if the message is not a record."""
    try:
        return msgspec.json.decode(message.body, type=dict[str, str])
    except msgspec.DecodeError:
        return {}


def _diff_fields(before: dict[str, str], after: dict[str, str], *, reveal: bool) -> list[dict[str, str | None]]:
    return [
        {"column": name, "before": _mask(before.get(name), reveal), "after": _mask(after.get(name), reveal)}
        for name in sorted(before.keys() | after.keys())
        if before.get(name) != after.get(name)
    ]


def _mask(value: str | None, reveal: bool) -> str | None:
    return value if reveal or value is None else MASK
