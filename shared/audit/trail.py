"""Writes the audit trail, which all services share, and selects their histories from it."""

from datetime import UTC, datetime
from typing import Any, Final

import msgspec
from sqlalchemy import ColumnElement, text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.audit.entry import Entry, HistoryName
from shared.audit.hashes import get_or_create_staff_key, hash_person_id
from shared.audit.schema import AUDIT
from shared.audit.scope import get_scope, note_recorded
from shared.common.credentials import get_credential, get_display_name

MAX_NAME_LENGTH: Final = 300
MAX_REASON_LENGTH: Final = 1000


async def record(connection: AsyncConnection, *entries: Entry) -> None:
    """Add entries in the caller's transaction, so that they commit with what they describe."""
    if not entries:
        return
    vpds = sorted({entry.vpd for entry in entries if entry.person_ids})
    keys = {vpd: await get_or_create_staff_key(connection, vpd) for vpd in vpds}
    rows = [_build_row(entry, keys.get(entry.vpd, b"")) for entry in entries]
    values = {
        "rows": msgspec.json.encode(rows).decode(),
        "at": datetime.now(UTC),
    }
    await connection.execute(_INSERT, values)
    note_recorded(entries)


def in_history(vpd: str, history: HistoryName) -> ColumnElement[bool]:
    """Return the condition for the entries of one history. Their order is that of ``id``."""
    return (AUDIT.c.vpd == vpd) & (AUDIT.c.history == history)


def _build_row(entry: Entry, key: bytes) -> dict[str, Any]:
    people = [hash_person_id(key, entry.vpd, person_id) for person_id in entry.person_ids if person_id]
    filing = entry.filing
    return {
        "vpd": entry.vpd,
        "who": _clean(entry.who),
        "display_name": _clean(get_display_name(entry.who)),
        # What a rule decides during someone's request is not done with their credential.
        "credential": get_credential() if get_scope().who in ("", entry.who) else "",
        "action": _clean(entry.action),
        "outcome": entry.outcome,
        "subject": _clean(entry.subject),
        "why": _clean(entry.why, MAX_REASON_LENGTH),
        "people": list(dict.fromkeys((*people, *entry.hashes))),
        "columns": [_clean(column) for column in entry.columns],
        "before": entry.before,
        "after": entry.after,
        "history": filing.history if filing else "",
        "key": filing.key if filing else "",
        "verb": filing.verb if filing else "",
        "decided_at": filing.at if filing else None,
        "details": filing.details if filing else {},
    }


def _clean(value: str, max_length: int = MAX_NAME_LENGTH) -> str:
    """Make text storable, so that malformed input cannot keep a request out of the trail."""
    return value[:max_length].replace("\0", "\ufffd").encode(errors="replace").decode()


_COLUMNS: Final = (
    "vpd, who, display_name, action, outcome, subject, why, people, columns, before, after, history, key, verb, "
    "decided_at, details, credential"
)
_INSERT: Final = text(f"""
INSERT INTO settings.audit (at, {_COLUMNS}) SELECT :at, {_COLUMNS}
FROM jsonb_populate_recordset(CAST(NULL AS settings.audit), CAST(CAST(:rows AS text) AS jsonb)) WITH ORDINALITY
ORDER BY ordinality
""")  # noqa: S608 - only constants
