"""Stores, finds, updates and resolves dead letters."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, Final

import msgspec
from sqlalchemy import ARRAY, Column, Row, Text, TextClause, cast, func, insert, select, text, true, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.schema import EDITS, ITEMS, LETTERS, METADATA, SCHEMA, STAFF
from services.console.search_hashes import SearchHashes
from shared.accounting import LineFate
from shared.db.bulk import build_bulk_insert
from shared.db.conditions import has_rows
from shared.db.ledger import FileKey
from shared.messaging.message import Message

__all__ = ["LETTERS", "METADATA", "SCHEMA"]

AnyRow = Row[*tuple[Any, ...]]

_UNPACK: Final = msgspec.msgpack.Decoder(Message)


def make_cause(code: str, queue: str, type_: str) -> str:
    """Return the key by which dead letters are grouped."""
    return f"{code}:{queue}:{type_}"


async def find_letter(connection: AsyncConnection, vpd: str, letter: str, *, lock: bool = False) -> AnyRow | None:
    """Return one dead letter, optionally locked for update."""
    query = select(LETTERS).where(LETTERS.c.vpd == vpd, LETTERS.c.id == letter)
    return (await connection.execute(query.with_for_update() if lock else query)).first()


async def lock_letters(
    connection: AsyncConnection, vpd: str, letters: Iterable[str], columns: Sequence[Column[Any]] = tuple(LETTERS.c)
) -> dict[str, AnyRow]:
    """Lock dead letters in id order, as everywhere, and return the given columns by id."""
    requested = func.unnest(cast(sorted(letters), ARRAY(Text))).table_valued("id").render_derived(name="given")
    each = (
        select(*columns).where(LETTERS.c.vpd == vpd, LETTERS.c.id == requested.c.id).with_for_update().lateral("each")
    )
    return {row.id: row for row in await connection.execute(select(each).select_from(requested.join(each, true())))}


async def find_by_prefix(connection: AsyncConnection, vpd: str, letter: str) -> Sequence[AnyRow]:
    """Return the dead letter with this id, or up to two whose id starts with it.

    This is a range scan, because under row-level security a LIKE pattern cannot use an index.
    """
    query = select(LETTERS).where(LETTERS.c.vpd == vpd, LETTERS.c.id >= letter).order_by(LETTERS.c.id).limit(2)
    rows = [row for row in await connection.execute(query) if row.id.startswith(letter)]
    return rows[:1] if rows and rows[0].id == letter else rows


HAS_OPEN_LETTERS: Final = has_rows(LETTERS.fullname, "state = 'open'")
HAS_UNNUMBERED: Final = has_rows(LETTERS.fullname, "state = 'open' AND code = 'L113'")


async def list_letters(
    connection: AsyncConnection, vpd: str, *, state: str = "open", code: str = ""
) -> Sequence[AnyRow]:
    """Return all of a trust's dead letters in a state, ordered by file and line.

    See ``search`` for paginated queries.
    """
    query = select(LETTERS).where(LETTERS.c.vpd == vpd, LETTERS.c.state == state)
    if code:
        query = query.where(LETTERS.c.code == code)
    return (await connection.execute(query.order_by(LETTERS.c.file_no, LETTERS.c.line, LETTERS.c.id))).all()


def match_ids(vpd: str, letters: Iterable[str]) -> TextClause:
    """Return a condition that matches these dead letters, for statements on that table alone."""
    return _MATCH_IDS.bindparams(vpd=vpd, letters=list(letters))


async def update_letters(
    connection: AsyncConnection, vpd: str, letters: Sequence[str], values: Mapping[str, Any]
) -> None:
    """Update dead letters. The caller must hold their locks."""
    await connection.execute(update(LETTERS).where(match_ids(vpd, letters)).values(values))


async def save_edit(
    connection: AsyncConnection,
    row: AnyRow,
    body: bytes,
    hashes: SearchHashes,
    **edit: Any,  # noqa: ANN401 - columns of the edit
) -> None:
    """Store an edited body beside the original and all earlier edits.

    The dead letter can then be found by both its old and its new staff numbers.
    """
    await connection.execute(insert(EDITS).values(vpd=row.vpd, letter=row.id, number=row.edits + 1, body=body, **edit))
    await add_staff_hashes(connection, [(row.vpd, staff_hash_value, row.id) for staff_hash_value in hashes.staff])
    staff = sorted({*row.staff, *hashes.staff})
    values = {"edited": body, "edits": row.edits + 1, "staff": staff, "subject": hashes.subject}
    await update_letters(connection, row.vpd, [row.id], values)


async def list_edits(connection: AsyncConnection, vpd: str, letter: str) -> Sequence[AnyRow]:
    """Return a dead letter's edits, oldest first."""
    query = select(EDITS).where(EDITS.c.vpd == vpd, EDITS.c.letter == letter).order_by(EDITS.c.number)
    return (await connection.execute(query)).all()


async def find_for_outcomes(
    connection: AsyncConnection, published: Sequence[tuple[FileKey, tuple[int, int, int, int]]]
) -> Sequence[AnyRow]:
    """Return the dead letters whose lines are in these outcome ranges, except finally resolved ones."""
    ranges = [span for _, span in published]
    result = await connection.execute(
        _SELECT_BY_RANGE,
        {
            "vpd": [file[0] for file, _ in published],
            "file": [file[1] for file, _ in published],
            "first": [span[0] for span in ranges],
            "last": [span[1] for span in ranges],
            "fate": [span[2] for span in ranges],
            "revision": [span[3] for span in ranges],
        },
    )
    return result.all()


async def lock_found(connection: AsyncConnection, letters: Sequence[AnyRow]) -> Sequence[AnyRow]:
    """Lock and return what ``find_for_outcomes`` found, unless it has been resolved since.

    Rows have ``vpd``, ``id``, ``file``, ``line``, ``state`` and ``fate``.
    """
    if not letters:
        return letters
    vpds, ids, fates, revisions = (list(column) for column in zip(*letters, strict=True))
    params = {"vpd": vpds, "id": ids, "fate": fates, "revision": revisions}
    return (await connection.execute(_LOCKED, params)).all()


async def resolve_letters(
    connection: AsyncConnection, resolved: Sequence[tuple[str, str, LineFate]], now: datetime
) -> None:
    """Resolve dead letters, given as ``(trust, id, outcome)``. The caller holds their locks."""
    by_outcome = defaultdict(list)
    for vpd, letter, fate in resolved:
        by_outcome[vpd, fate.fate.group].append(letter)
    for (vpd, outcome), letters in sorted(by_outcome.items()):
        await update_letters(connection, vpd, letters, {"state": "resolved", "outcome": outcome, "closed_at": now})
        sent = _MATCH_SENT_ITEMS.bindparams(vpd=vpd, letters=letters)
        await connection.execute(update(ITEMS).where(sent).values(state=outcome, at=now))


async def add_staff_hashes(connection: AsyncConnection, hashes: Sequence[tuple[str, str, str]]) -> None:
    """Index dead letters by staff number hash, given as ``(trust, hash, id)``."""
    if hashes:
        vpds, values, letters = (list(column) for column in zip(*sorted(hashes), strict=True))
        await connection.execute(_INSERT_HASHES, {"vpd": vpds, "hash": values, "letter": letters})


def decode_original(row: AnyRow) -> Message:
    """Return a dead letter's original, unedited message."""
    return _UNPACK.decode(row.message)


def decode_current(row: AnyRow) -> Message:
    """Return a dead letter's message, with the edited body if there is one."""
    message = decode_original(row)
    return msgspec.structs.replace(message, body=row.edited) if row.edited is not None else message


_INSERT_HASHES: Final = build_bulk_insert(STAFF, ("vpd", "hash", "letter"), on_conflict="ignore")

_UNRESOLVED: Final = "(d.state <> 'resolved' OR d.outcome = 'parked')"

# The planner estimates any line range as a ninth of the file and would scan every dead letter, so force the lookup.
_SELECT_BY_RANGE: Final = text(
    "SELECT d.vpd, d.id, t.fate, t.revision "
    "FROM unnest(CAST(:vpd AS text[]), CAST(:file AS text[]), CAST(:first AS int[]), CAST(:last AS int[]), "
    "CAST(:fate AS int[]), CAST(:revision AS int[])) AS t(vpd, file, first, last, fate, revision) "
    "CROSS JOIN LATERAL (SELECT d.vpd, d.id FROM console.dead_letters d WHERE d.vpd = t.vpd AND d.file = t.file "
    f"AND d.line BETWEEN t.first AND t.last AND {_UNRESOLVED} ORDER BY d.vpd, d.file, d.line OFFSET 0) AS d"
)

_LOCKED: Final = text(
    "SELECT d.vpd, d.id, d.file, d.line, d.state, d.outcome, t.fate, t.revision FROM unnest("
    "CAST(:vpd AS text[]), CAST(:id AS text[]), CAST(:fate AS int[]), CAST(:revision AS int[])) "
    "AS t(vpd, id, fate, revision) JOIN console.dead_letters d ON (d.vpd, d.id) = (t.vpd, t.id) "
    f"WHERE {_UNRESOLVED} ORDER BY d.vpd, d.id FOR UPDATE OF d"
)

# Look up each row's ctid individually. For thousands of ids the planner would scan all of the trust's rows, again for
# each batch. A ctid is stable while the dead letter is locked, because nothing changes the row without that lock.
_MATCH_BY_CTID: Final = (
    "{0}.ctid = ANY(ARRAY(SELECT e.ctid FROM unnest(CAST(:letters AS text[])) AS t(letter) "
    "CROSS JOIN LATERAL (SELECT ctid FROM {0} WHERE vpd = :vpd AND {1} OFFSET 0) AS e))"
)
_MATCH_IDS: Final = text(_MATCH_BY_CTID.format(LETTERS.fullname, "id = t.letter"))
_MATCH_SENT_ITEMS: Final = text(
    _MATCH_BY_CTID.format(ITEMS.fullname, "letter = t.letter AND state IN ('sent', 'parked')")
)
