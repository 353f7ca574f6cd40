"""Stores the state of deliveries. Rows are locked in key order, so that replicas cannot deadlock."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

import msgspec
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.learning import copies
from services.outbound.learning.copies import Copies, Delivery, DeliveryEvent
from services.outbound.schema import DELIVERIES
from shared import events
from shared.db.bulk import build_bulk_insert

DeliveryKey = tuple[str, str, str]
"""The trust, person ID and achievement key."""

Change = Callable[[Delivery], Delivery]

STATE_COLUMNS: Final = (
    "{row}.revision, {row}.kind, {row}.state, {row}.code, {row}.ended, {row}.there, "
    "NULLIF({row}.written, '[]') AS written, NULLIF({row}.retired, '[]') AS retired, "
    "NULLIF({row}.withdrawals, '[]') AS withdrawals, {row}.content->>'certification' AS certification, "
    "{row}.content->>'achieved_on' AS achieved_on"
)
"""SQL: the columns that ``parse_delivery`` reads."""


def parse_delivery(row: Row[Any]) -> Delivery:
    """Return the delivery in a row that has ``STATE_COLUMNS``."""
    lists = (parse_copies(row.written), parse_copies(row.retired), parse_copies(row.withdrawals))
    delivery = Delivery(row.revision, row.kind, row.state, row.code, row.ended, *lists)
    if row.achieved_on is None:
        return delivery
    copy = copies.make_copy(row.kind, row.certification or "", row.achieved_on)
    return copies.upgrade_delivery(delivery, copy, is_in_lms=row.there)


def parse_copies(items: Sequence[Mapping[str, Any]] | None) -> Copies:
    """Return the copies in a stored list."""
    return frozenset(events.TrainingCopy(item["certification"], item["completed_on"]) for item in items or ())


async def upsert_achievements(connection: AsyncConnection, received: Sequence[DeliveryEvent]) -> None:
    """Store what the LMS should hold of each achievement. The highest revision wins."""
    newest = {
        (event.vpd, event.person_id, event.key): event for event in sorted(received, key=lambda item: item.revision)
    }
    if not newest:
        return
    new = {key: copies.apply_event(None, event, may_be_written=False) for key, event in newest.items()}
    columns = _to_columns(new, newest)
    columns["content"] = [content or "{}" for content in columns["content"]]
    outdated = {}
    for row in await connection.execute(_INSERT_OR_LOCK, columns):
        key = (row.vpd, row.person_id, row.key)
        may_be_written = row.has_account and row.achieved_on is not None
        stored = parse_delivery(row)
        if _is_retry(newest[key], row.content):
            lost = copies.make_copy("certification", row.certification, row.achieved_on)
            stored = replace(stored, written=stored.written - {lost})
        outdated[key] = copies.apply_event(stored, newest[key], may_be_written=may_be_written)
    if outdated:
        await connection.execute(_UPDATE, _to_columns(outdated, newest))


async def change_deliveries(connection: AsyncConnection, changes: Mapping[DeliveryKey, Change]) -> None:
    """Apply changes to the deliveries as they are now, which may be newer than when a sync pass read them."""
    if not changes:
        return
    changed = {}
    for row in await connection.execute(_LOCK, _to_key_columns(sorted(changes))):
        key = (row.vpd, row.person_id, row.key)
        changed[key] = changes[key](parse_delivery(row))
    await connection.execute(_UPDATE, _to_columns(changed, {}))


def _is_retry(event: DeliveryEvent, content: Mapping[str, Any]) -> bool:
    """Whether ``competency`` repeats a certification unchanged, as it does when an upload has not reached the LMS."""
    if not isinstance(event, events.CompetenceAchieved) or event.cause.stream:
        return False
    names = ("certification", "achieved_on", "expires_on")
    return all(getattr(event, name) == content.get(name, "") for name in names)


def _to_key_columns(keys: Sequence[DeliveryKey]) -> dict[str, list[Any]]:
    return {name: [key[index] for key in keys] for index, name in enumerate(("vpd", "person_id", "key"))}


def _to_columns(
    deliveries: Mapping[DeliveryKey, Delivery], causes: Mapping[DeliveryKey, DeliveryEvent]
) -> dict[str, list[Any]]:
    """Return the arrays of a bulk write. ``file_no`` and ``content`` are None where they do not change."""
    keys = sorted(deliveries)
    rows, sources = [deliveries[key] for key in keys], [causes.get(key) for key in keys]
    return (
        _to_key_columns(keys)
        | {name: [getattr(row, name) for row in rows] for name in ("revision", "kind", "state", "code", "ended")}
        | {name: [_encode(sorted(getattr(row, name))) for row in rows] for name in _COPY_COLUMNS}
        | {
            "there": [bool(row.written) for row in rows],
            "file_no": [event and event.cause.file_no for event in sources],
            "content": [_encode(event) if isinstance(event, events.AchievementEvent) else None for event in sources],
        }
    )


def _encode(value: object) -> str:
    return msgspec.json.encode(value).decode()


_COPY_COLUMNS: Final = ("written", "retired", "withdrawals")

_COLUMNS: Final = (
    *("vpd", "person_id", "key", "revision", "file_no", "kind", "content", "state", "code", "ended", "there"),
    *_COPY_COLUMNS,
)

_INSERT_OR_LOCK: Final = text(f"""
WITH locked AS (
    {build_bulk_insert(DELIVERIES, _COLUMNS).text}
    ON CONFLICT (vpd, person_id, key) DO UPDATE SET revision = held.revision WHERE held.revision < excluded.revision
    RETURNING held.*, held.xmax <> 0 AS existed
)
SELECT d.vpd, d.person_id, d.key, d.content, {STATE_COLUMNS.format(row="d")}, COALESCE((
    SELECT a.seen IS NOT NULL FROM outbound.accounts a
    WHERE (a.vpd, a.person_id) = (d.vpd, d.person_id)), false) AS has_account
FROM locked d WHERE d.existed
""")
"""Inserts new rows, and locks and returns outdated ones, in one pass so that all locks are taken in key order."""

_LOCK: Final = text(f"""
SELECT d.* FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:key AS text[])) AS t(vpd, person_id, key)
CROSS JOIN LATERAL (
    SELECT d.vpd, d.person_id, d.key, {STATE_COLUMNS.format(row="d")} FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id, d.key) = (t.vpd, t.person_id, t.key) FOR UPDATE) d
""")

_UPDATE: Final = text("""
UPDATE outbound.deliveries d SET revision = t.revision, file_no = COALESCE(t.file_no, d.file_no), kind = t.kind,
    content = COALESCE(CAST(t.content AS jsonb), d.content), state = t.state, code = t.code, ended = t.ended,
    there = t.there, written = CAST(t.written AS jsonb), retired = CAST(t.retired AS jsonb),
    withdrawals = CAST(t.withdrawals AS jsonb)
FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:key AS text[]), CAST(:revision AS bigint[]),
    CAST(:file_no AS bigint[]), CAST(:kind AS text[]), CAST(:content AS text[]), CAST(:state AS text[]),
    CAST(:code AS text[]), CAST(:ended AS text[]), CAST(:there AS boolean[]), CAST(:written AS text[]),
    CAST(:retired AS text[]), CAST(:withdrawals AS text[]))
    AS t(vpd, person_id, key, revision, file_no, kind, content, state, code, ended, there, written, retired,
        withdrawals)
WHERE (d.vpd, d.person_id, d.key) = (t.vpd, t.person_id, t.key)
""")
