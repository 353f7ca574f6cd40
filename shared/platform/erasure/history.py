"""Queries for the history of erasures, which is also recorded outside the database (ADR 0050).

A row's state is ``erased`` while the register has the person, and ``returned`` afterwards. ``restored`` is an erasure
that only the record knew, so it has to be applied again. ``rejected`` comes from a record that cannot be trusted.
"""

# ruff: noqa: S608 - statements are made of constants

import hashlib
from collections.abc import Collection, Sequence
from datetime import date, datetime
from typing import Final, NamedTuple

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.conditions import has_rows

HAS_ANY: Final = has_rows("settings.erasures")
HAS_UNRECORDED: Final = has_rows("settings.erasures", "NOT is_recorded")
HAS_RESTORED: Final = has_rows("settings.erasures", "state = 'restored'")

REJECTED_FILE: Final = "rejected file"
"""The digest of the row that stands for a rejected record as a whole, whose lines may all be unreadable."""


class Entry(NamedTuple):
    """What the record has about one person."""

    digest: str
    erased_on: date
    has_returned: bool
    changed_at: datetime


def make_digest(vpd: str, person_id: str) -> str:
    """Return a person's digest, as ``build_digest`` computes it in SQL."""
    return hashlib.sha256(f"{vpd}-{person_id.lower()}".encode()).hexdigest()[:32]


def build_digest(row: str) -> str:
    """Return the SQL expression for the digest of a row's person."""
    return f"left(encode(sha256(convert_to({row}.vpd || '-' || lower({row}.person_id), 'UTF8')), 'hex'), 32)"


async def record_erased(connection: AsyncConnection, vpd: str, person_ids: Collection[str]) -> None:
    """Record the erasure of people who have just been registered."""
    await connection.execute(_RECORD_ERASED, {"vpd": vpd, "people": list(person_ids)})


async def record_finished(connection: AsyncConnection, vpd: str, person_ids: Collection[str], day: date) -> None:
    """Record the day of a service's first pass. The last service's is the day on which the erasure finished."""
    await connection.execute(_RECORD_FINISHED, {"vpd": vpd, "people": list(person_ids), "day": day})


async def record_return(
    connection: AsyncConnection, vpd: str, person_ids: Collection[str], file_no: int | None, *, is_admitted: bool
) -> None:
    """Record that registered people are back, so that a full file after ``file_no`` is needed for their history."""
    params = {"vpd": vpd, "people": list(person_ids), "file_no": file_no}
    await connection.execute(_RECORD_RETURN, params | {"state": "returned" if is_admitted else "erased"})


async def list_restored_trusts(connection: AsyncConnection, vpds: Collection[str]) -> list[str]:
    """Return those of these trusts that have an erasure to apply again."""
    query = text("SELECT DISTINCT vpd FROM settings.erasures WHERE state = 'restored' ORDER BY vpd")
    return [vpd for vpd in await connection.scalars(query) if vpd in vpds]


async def merge(
    connection: AsyncConnection, vpd: str, recorded: Sequence[Entry], rejected: Sequence[Entry]
) -> list[Entry]:
    """Take in what a trust's record knows, and return what it should hold. The newer of two entries counts."""
    await connection.execute(_LOCK, {"vpd": vpd})
    await connection.execute(_DROP_REJECTED, {"vpd": vpd})
    for statement, entries in ((_MERGE, recorded), (_ADD_REJECTED, rejected)):
        newest = {entry.digest: entry for entry in sorted(entries, key=lambda entry: entry.changed_at)}.values()
        if newest:
            columns = {name: [getattr(entry, name) for entry in newest] for name in Entry._fields}
            await connection.execute(statement, columns | {"vpd": vpd})
    # The register is right about the people in it. An import may bring it without the history.
    await connection.execute(_ADOPT_REGISTER, {"vpd": vpd})
    return [Entry(*row) for row in await connection.execute(_MARK_AND_LIST, {"vpd": vpd})]


_DIGEST: Final = build_digest("e")
_CHOSEN: Final = "e.vpd = :vpd AND e.person_id = ANY(CAST(:people AS text[]))"
_ERASED: Final = f"""
INSERT INTO settings.erasures AS h (vpd, digest, erased_on, state)
SELECT DISTINCT ON (2) e.vpd, {_DIGEST}, e.erased_on, 'erased' FROM settings.erased_people e WHERE {{people}}
ORDER BY 2 ON CONFLICT (vpd, digest) DO UPDATE SET state = 'erased', erased_on = excluded.erased_on, finished_on = NULL,
    returned_in = NULL, changed_at = greatest(now(), h.changed_at + interval '1 microsecond'), is_recorded = false
WHERE h.state <> 'erased' OR h.erased_on <> excluded.erased_on
"""
_RECORD_ERASED: Final = text(_ERASED.format(people=_CHOSEN))
_ADOPT_REGISTER: Final = text(_ERASED.format(people="e.vpd = :vpd"))
_RECORD_FINISHED: Final = text(f"""
UPDATE settings.erasures SET finished_on = :day WHERE vpd = :vpd AND digest IN (
    SELECT digest FROM settings.erasures WHERE vpd = :vpd
        AND digest IN (SELECT {_DIGEST} FROM settings.erased_people e WHERE {_CHOSEN}) ORDER BY digest FOR UPDATE)
""")
_RECORD_RETURN: Final = text(f"""
INSERT INTO settings.erasures AS h (vpd, digest, erased_on, state, returned_in)
SELECT DISTINCT ON (2) e.vpd, {_DIGEST}, e.erased_on, CAST(:state AS text),
    CASE WHEN e.person_id NOT LIKE 'N-%' THEN CAST(:file_no AS bigint) END
FROM settings.erased_people e WHERE {_CHOSEN} ORDER BY 2
ON CONFLICT (vpd, digest) DO UPDATE SET state = excluded.state, is_recorded = false,
    changed_at = greatest(now(), h.changed_at + interval '1 microsecond'),
    returned_in = COALESCE(h.returned_in, excluded.returned_in)
""")
"""ESR has no history of non-staff."""
_LOCK: Final = text("SELECT FROM settings.erasures WHERE vpd = :vpd ORDER BY digest FOR UPDATE")
_DROP_REJECTED: Final = text("DELETE FROM settings.erasures WHERE vpd = :vpd AND state = 'rejected'")
_FROM_FILE: Final = """
INSERT INTO settings.erasures AS h (vpd, digest, erased_on, state, changed_at, is_recorded)
SELECT :vpd, digest, erased_on, {state}, changed_at, true
FROM unnest(CAST(:digest AS text[]), CAST(:erased_on AS date[]), CAST(:has_returned AS boolean[]),
    CAST(:changed_at AS timestamptz[])) AS t(digest, erased_on, has_returned, changed_at) ON CONFLICT (vpd, digest)
"""
_MERGE: Final = text(
    _FROM_FILE.format(state="CASE WHEN has_returned THEN 'returned' ELSE 'restored' END")
    + "DO UPDATE SET state = excluded.state, erased_on = excluded.erased_on, changed_at = excluded.changed_at "
    "WHERE h.changed_at < excluded.changed_at"
)
_ADD_REJECTED: Final = text(_FROM_FILE.format(state="'rejected'") + "DO NOTHING")
_MARK_AND_LIST: Final = text("""
WITH marked AS (UPDATE settings.erasures SET is_recorded = true WHERE vpd = :vpd AND NOT is_recorded)
SELECT digest, erased_on, state = 'returned', changed_at FROM settings.erasures
WHERE vpd = :vpd AND state <> 'rejected' ORDER BY digest
""")
