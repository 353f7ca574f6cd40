"""Stores the state of deliveries. Rows are locked in key order, so that replicas cannot deadlock."""

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from datetime import date, datetime
from operator import attrgetter
from typing import Any, Final, Literal

from msgspec.structs import replace
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.copies import (
    Copies,
    Delivery,
    DeliveryEvent,
    DeliveryRow,
    KnownTraining,
    apply_event,
    make_copy,
)
from services.outbound.store.accounts import handover_store
from services.outbound.store.conditions import (
    FILE_BARRIER,
    HAS_ACCOUNT,
    IS_AWAITING_HISTORY,
    IS_DUE,
    IS_READ,
    TRAINING_FINGERPRINT,
    build_trust_condition,
    build_write_condition,
)
from services.outbound.store.schema import DELIVERIES
from shared import events
from shared.config import TrustConfig
from shared.db.bulk import build_bulk_insert, build_unnest, execute_bulk, to_columns, to_json
from shared.db.conditions import has_rows
from shared.events import TrainingCopy

DeliveryKey = tuple[str, str, str]
"""The trust, person ID and achievement key."""

DeliveryUpdate = Callable[[Delivery], Delivery]

_NO_COPIES: Final[Copies] = frozenset()

STATE_COLUMNS: Final = (
    "{row}.revision, {row}.kind, {row}.state, {row}.code, {row}.ended, "
    "NULLIF({row}.written, '[]') AS written, NULLIF({row}.retired, '[]') AS retired, "
    "NULLIF({row}.withdrawals, '[]') AS withdrawals, {row}.content->>'certification' AS certification, "
    "{row}.content->>'achieved_on' AS achieved_on"
)
"""SQL: the columns that ``parse_delivery`` reads."""


def parse_delivery(row: Row[Any]) -> Delivery:
    """Return the delivery in a row that has ``STATE_COLUMNS``."""
    lists = (parse_copies(row.written), parse_copies(row.retired), parse_copies(row.withdrawals))
    return Delivery(row.revision, row.kind, row.state, row.code, row.ended, *lists)


def parse_copies(items: Sequence[Mapping[str, Any]] | None) -> Copies:
    """Return the copies in a stored list."""
    if not items:
        return _NO_COPIES
    return frozenset(events.TrainingCopy(item["certification"], item["completed_on"]) for item in items)


async def upsert_achievements(connection: AsyncConnection, received: Sequence[DeliveryEvent]) -> None:
    """Store what the LMS should hold of each achievement. The highest revision wins."""
    newest = {(event.vpd, event.person_id, event.key): event for event in sorted(received, key=attrgetter("revision"))}
    if not newest:
        return
    new = {key: apply_event(None, event, may_be_written=False) for key, event in newest.items()}
    columns = _to_columns(new, newest)
    columns["content"] = [content or "{}" for content in columns["content"]]
    inserted = {tuple(row) for row in await connection.execute(_INSERT_OR_LOCK, columns)}
    existing = [(*key, event.revision) for key, event in newest.items() if key not in inserted]
    outdated = {}
    for row in await execute_bulk(connection, _OUTDATED, (*_KEY, "revision"), existing):
        key = (row.vpd, row.person_id, row.key)
        may_be_written = row.has_account and row.achieved_on is not None
        stored = parse_delivery(row)
        if _is_retry(newest[key], row.content):
            lost = make_copy("certification", row.certification, row.achieved_on)
            stored = replace(stored, written=stored.written - {lost})
        outdated[key] = apply_event(stored, newest[key], may_be_written=may_be_written)
    if outdated:
        await connection.execute(_UPDATE, _to_columns(outdated, newest))
    approved = [key for key in outdated if getattr(newest[key], "approved", False)]
    await execute_bulk(connection, _APPROVE, _KEY, approved)
    ended_early = [(*key, expiry) for key in outdated if (expiry := getattr(newest[key], "original_expiry", ""))]
    await execute_bulk(connection, _NOTE_ORIGINAL_EXPIRY, (*_KEY, "expiry"), ended_early)


async def change_deliveries(connection: AsyncConnection, changes: Mapping[DeliveryKey, DeliveryUpdate]) -> None:
    """Apply changes to the deliveries as they are now, which may be newer than when a sync pass read them."""
    if not changes:
        return
    changed = {}
    for row in await execute_bulk(connection, _LOCK, _KEY, sorted(changes)):
        key = (row.vpd, row.person_id, row.key)
        changed[key] = changes[key](parse_delivery(row))
    await connection.execute(_UPDATE, _to_columns(changed, {}))


def _is_retry(event: DeliveryEvent, content: Mapping[str, Any]) -> bool:
    """Whether ``competency`` repeats a certification unchanged, as it does when an upload has not reached the LMS."""
    if not isinstance(event, events.CompetenceAchieved) or event.cause.stream:
        return False
    names = ("certification", "achieved_on", "expires_on")
    return all(getattr(event, name) == content.get(name, "") for name in names)


def _encode_copies(copies: Copies) -> str:
    return to_json(sorted(copies)) if copies else "[]"


def _to_columns(
    deliveries: Mapping[DeliveryKey, Delivery], causes: Mapping[DeliveryKey, DeliveryEvent]
) -> dict[str, list[Any]]:
    """Return the arrays of a bulk write. ``file_no`` and ``content`` are None where they do not change."""
    keys = sorted(deliveries)
    rows = [deliveries[key] for key in keys]
    sources = [causes.get(key) for key in keys]
    return (
        to_columns(_KEY, keys)
        | {name: [getattr(row, name) for row in rows] for name in ("revision", "kind", "state", "code", "ended")}
        | {name: [_encode_copies(getattr(row, name)) for row in rows] for name in _COPY_COLUMNS}
        | {
            "there": [bool(row.written) for row in rows],
            "file_no": [event and event.cause.file_no for event in sources],
            "content": [to_json(event) if isinstance(event, events.AchievementEvent) else None for event in sources],
        }
    )


async def load_pending_deliveries(
    connection: AsyncConnection, trust: TrustConfig, now: datetime, limit: int
) -> list[DeliveryRow]:
    """Return pending achievements of people with an account: each person's withdrawals, then their oldest training.

    They are read person by person, so that a trust's first night does not scan all pending rows for each batch.
    """
    params = {"vpd": trust.vpd, "day": now.date().isoformat(), "now": now, "rows": limit}
    params["is_planning"] = trust.is_planning
    return [
        DeliveryRow(
            row.person_id, row.key, row.content, parse_delivery(row), row.is_read, row.is_merged, row.has_inherited
        )
        for row in await connection.execute(_PENDING, params)
    ]


async def load_written_deliveries(connection: AsyncConnection, vpd: str, owners: Collection[str]) -> list[DeliveryRow]:
    """Return the achievements that have a copy in these accounts."""
    return [row for row in await _load_for_accounts(connection, vpd, owners) if row.delivery.written]


async def load_due_deliveries(connection: AsyncConnection, vpd: str, owners: Collection[str]) -> list[DeliveryRow]:
    """Return the achievements that wait to be written to these accounts or withdrawn from them, oldest first."""
    return await _load_for_accounts(connection, vpd, owners, only_due=True)


async def _load_for_accounts(
    connection: AsyncConnection, vpd: str, owners: Collection[str], *, only_due: bool = False
) -> list[DeliveryRow]:
    rows = await connection.execute(_FOR_ACCOUNTS, {"vpd": vpd, "owners": sorted(owners), "only_due": only_due})
    return [DeliveryRow(row.person_id, row.key, row.content, parse_delivery(row)) for row in rows]


async def _load_lms_completions(
    connection: AsyncConnection, vpd: str, owners: Collection[str]
) -> defaultdict[str, set[TrainingCopy]]:
    """Return the LMS's own completions in each of these accounts, as far as ``competency`` knows them."""
    completions: defaultdict[str, set[TrainingCopy]] = defaultdict(set)
    if owners:
        for row in await connection.execute(_LMS_COMPLETIONS, {"vpd": vpd, "owners": sorted(owners)}):
            completions[row.person_id] |= parse_copies(row.completions)
    return completions


async def load_needed_certifications(
    connection: AsyncConnection, vpd: str, owners: Collection[str], merged: Collection[str] = ()
) -> defaultdict[str, set[TrainingCopy]]:
    """Return the certifications that each account should have: the LMS's own, and those of any live delivery.

    Nothing more is written to the ``merged`` accounts, so no delivery there could take over another's copy.
    """
    needed = await _load_lms_completions(connection, vpd, owners)
    if not owners:
        return needed
    for row in await connection.execute(_ACCOUNT_DELIVERIES, {"vpd": vpd, "owners": sorted(owners)}):
        delivery = parse_delivery(row)
        if delivery.ended in ("", "superseded") and delivery.state != "withdrawn":
            valid = set(delivery.written - delivery.retired)
            if not delivery.ended and row.person_id not in merged:
                valid.add(make_copy(delivery.kind, row.certification or "", row.achieved_on))
            needed[row.person_id] |= {copy for copy in valid if copy.certification}
    return needed


async def load_known_training(connection: AsyncConnection, vpd: str, rows: Sequence[DeliveryRow]) -> KnownTraining:
    """Return what else the accounts hold, as far as it can affect these deliveries."""
    owners = {row.person_id for row in rows}
    heirs = {row.person_id for row in rows if row.may_have_inherited}
    corrected = {row.person_id for row in rows if row.delivery.retired}
    merged = {row.person_id for row in rows if row.is_merged}
    unconfirmed = {row.person_id for row in rows if row.delivery.unconfirmed_withdrawals}
    return KnownTraining(
        await _load_lms_completions(connection, vpd, owners),
        await load_needed_certifications(connection, vpd, corrected, merged),
        await handover_store.load_inherited(connection, vpd, heirs) if heirs else defaultdict(list),
        await _load_written_certifications(connection, vpd, unconfirmed),
    )


async def _load_written_certifications(
    connection: AsyncConnection, vpd: str, owners: Collection[str]
) -> defaultdict[str, set[TrainingCopy]]:
    written: defaultdict[str, set[TrainingCopy]] = defaultdict(set)
    if owners:
        for row in await load_written_deliveries(connection, vpd, owners):
            written[row.person_id] |= {copy for copy in row.delivery.written if copy.certification}
    return written


async def load_shown_terms(
    connection: AsyncConnection, vpd: str, keys: Collection[tuple[str, str]]
) -> dict[tuple[str, str], tuple[str, str]]:
    """Return the competence's name and the expiry of those of these deliveries that have a copy in the LMS."""
    rows = await execute_bulk(connection, _SHOWN_TERMS, ("person_id", "key"), sorted(keys), vpd=vpd)
    return {(row.person_id, row.key): (row.name, row.expires_on) for row in rows}


async def load_account_uses(
    connection: AsyncConnection, vpd: str, people: Collection[str], today: date
) -> dict[str, Literal["own", "merged"]]:
    """Return those of these people who have an account or are due to get one, and whether they still use it."""
    rows = await connection.execute(_ACCOUNT_USES, {"vpd": vpd, "owners": sorted(people), "day": today})
    return {row.person_id: "merged" if row.same_as else "own" for row in rows}


async def list_managed_accounts(connection: AsyncConnection, trust: TrustConfig) -> frozenset[str]:
    """Return the keys of the accounts to which training may be written."""
    return frozenset(await connection.scalars(_MANAGED, {"vpd": trust.vpd, "is_planning": trust.is_planning}))


async def requeue_for_accounts(connection: AsyncConnection, vpd: str, owners: Sequence[str]) -> None:
    """Requeue the writes and withdrawals that were refused because these accounts were suspended or missing."""
    await connection.execute(_REQUEUE, {"vpd": vpd, "owners": sorted(owners)})


async def list_awaiting_history(connection: AsyncConnection, now: datetime) -> frozenset[tuple[str, str]]:
    """Return the trust and person ID of each account whose completions ``competency`` does not know yet."""
    return frozenset((row.vpd, row.person_id) for row in await connection.execute(_AWAITING, {"now": now}))


async def list_unread(
    connection: AsyncConnection, vpd: str, owners: Collection[str], limit: int
) -> Sequence[Row[str, str, bool]]:
    """Return the unread accounts, those of ``owners`` first: person ID, LMS ID and whether training was written."""
    return (await connection.execute(_UNREAD, {"vpd": vpd, "owners": sorted(owners), "limit": limit})).all()


_COPY_COLUMNS: Final = ("written", "retired", "withdrawals")

_KEY: Final = ("vpd", "person_id", "key")
_TEXTS: Final = (*_KEY, "kind", "content", "state", "code", "ended", *_COPY_COLUMNS)

_NEW_CONTENT: Final = f"""(SELECT CASE WHEN t.kind = 'certification' AND t.state = 'wanted' AND NOT EXISTS (
        SELECT FROM outbound.accounts a
        WHERE (a.vpd, a.person_id) = (t.vpd, t.person_id) AND a.seen IS NOT NULL OFFSET 0)
    THEN d.content || jsonb_build_object('admitted', {TRAINING_FINGERPRINT}) ELSE d.content END
    FROM (SELECT CAST(t.content AS jsonb) AS content OFFSET 0) d)"""
"""Training that waits for an account would be admitted with it. Doing that now saves rewriting a whole first load."""

_INSERT: Final = build_bulk_insert(
    DELIVERIES, (*_TEXTS, "revision", "file_no", "there"), expressions={"content": _NEW_CONTENT}
)

_INSERT_OR_LOCK: Final = text(f"""
{_INSERT.text}
ON CONFLICT (vpd, person_id, key) DO UPDATE SET revision = held.revision WHERE false RETURNING vpd, person_id, key
""")
"""Inserts and returns new rows. It locks the others without writing them, so that all locks are taken in key order."""

_OUTDATED: Final = text(f"""
SELECT d.* FROM {build_unnest(*_KEY, revision="bigint")} CROSS JOIN LATERAL (
    SELECT d.vpd, d.person_id, d.key, d.content, {STATE_COLUMNS.format(row="d")}, COALESCE((
        SELECT a.seen IS NOT NULL FROM outbound.accounts a
        WHERE (a.vpd, a.person_id) = (d.vpd, d.person_id)), false) AS has_account
    FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id, d.key) = (t.vpd, t.person_id, t.key) AND d.revision < t.revision OFFSET 0) d
""")

_LOCK: Final = text(f"""
SELECT d.* FROM {build_unnest(*_KEY)} CROSS JOIN LATERAL (
    SELECT d.vpd, d.person_id, d.key, {STATE_COLUMNS.format(row="d")} FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id, d.key) = (t.vpd, t.person_id, t.key) FOR UPDATE) d
""")

_ADMISSION: Final = f"""jsonb_strip_nulls(jsonb_build_object('admitted',
    CASE WHEN (d.state = 'delivered' OR t.state = 'refused') AND d.content->>'certification' <> ''
    THEN {TRAINING_FINGERPRINT} ELSE d.content->>'admitted' END))"""
"""What has been sent to the LMS stays admitted, so that a repair, a retry or a return to it is no surge."""

_UPDATE: Final = text(f"""
UPDATE outbound.deliveries d SET revision = t.revision, file_no = COALESCE(t.file_no, d.file_no), kind = t.kind,
    content = COALESCE(CAST(t.content AS jsonb), d.content) || {_ADMISSION},
    state = t.state, code = t.code, ended = t.ended,
    there = t.there, written = CAST(t.written AS jsonb), retired = CAST(t.retired AS jsonb),
    withdrawals = CAST(t.withdrawals AS jsonb)
FROM {build_unnest(*_TEXTS, revision="bigint", file_no="bigint", there="boolean")}
WHERE (d.vpd, d.person_id, d.key) = (t.vpd, t.person_id, t.key)
""")

_APPROVE: Final = text(f"""
UPDATE outbound.deliveries d SET approved_revision = d.revision FROM {build_unnest(*_KEY)}
WHERE (d.vpd, d.person_id, d.key) = (t.vpd, t.person_id, t.key)
""")

_NOTE_ORIGINAL_EXPIRY: Final = text(f"""
UPDATE outbound.deliveries d SET content = d.content || jsonb_build_object('original_expiry', t.expiry)
FROM {build_unnest(*_KEY, "expiry")}
WHERE (d.vpd, d.person_id, d.key) = (t.vpd, t.person_id, t.key) AND d.content <> '{{}}'
""")
"""A month counts the training until then if its early end is rejected. The content may have the early day already."""

_PENDING: Final = text(
    f"SELECT d.person_id, d.key, d.content, {STATE_COLUMNS.format(row='d')}, "
    "o.is_read, o.is_merged, o.has_inherited "
    "FROM outbound.deliveries d CROSS JOIN LATERAL ("
    f"SELECT {IS_READ} AS is_read, COALESCE(o.person->>'same_as', '') <> '' AS is_merged, "
    "o.inherited IS NOT NULL AS has_inherited FROM outbound.accounts o "
    f"WHERE (o.vpd, o.person_id) = (d.vpd, d.person_id) AND {HAS_ACCOUNT.format(row='o')} "
    f"AND NOT {IS_AWAITING_HISTORY.format(row='o')} AND {build_write_condition('training', 'o')} LIMIT 1) o "
    f"WHERE {build_trust_condition('training', ':vpd')} "
    f"AND d.vpd = :vpd AND {IS_DUE.format(day=':day')} AND {FILE_BARRIER.format(row='d')} "
    "ORDER BY d.person_id, d.state DESC, d.withdrawals = '[]', d.kind, d.content->>'achieved_on', d.key LIMIT :rows"
)

_PEOPLE: Final = "unnest(CAST(:owners AS text[])) AS p(person_id)"

_LMS_COMPLETIONS: Final = text(f"""
SELECT p.person_id, h.completions FROM {_PEOPLE} CROSS JOIN LATERAL (
    SELECT completions FROM outbound.training_history WHERE (vpd, person_id) = (:vpd, p.person_id) LIMIT 1) h
""")

_SHOWN_TERMS: Final = text(f"""
SELECT t.person_id, t.key, d.* FROM {build_unnest("person_id", "key")} CROSS JOIN LATERAL (
    SELECT content->>'competence_name' AS name, COALESCE(content->>'expires_on', '') AS expires_on
    FROM outbound.deliveries WHERE (vpd, person_id, key) = (:vpd, t.person_id, t.key) AND there OFFSET 0) d
""")

_ACCOUNT_USES: Final = text(f"""
SELECT p.person_id, a.same_as FROM {_PEOPLE} CROSS JOIN LATERAL (
    SELECT person->>'same_as' AS same_as FROM outbound.accounts WHERE (vpd, person_id) = (:vpd, p.person_id)
        AND (seen IS NOT NULL OR matched = 'linked' OR COALESCE(closes_on > :day, true)) OFFSET 0) a
""")

_ACCOUNT_DELIVERIES: Final = text(f"""
SELECT p.person_id, d.* FROM {_PEOPLE} CROSS JOIN LATERAL (
    SELECT {STATE_COLUMNS.format(row="d")} FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id) = (:vpd, p.person_id) OFFSET 0) d
""")

_FOR_ACCOUNTS: Final = text(f"""
SELECT d.* FROM {_PEOPLE} CROSS JOIN LATERAL (
    SELECT d.person_id, d.key, d.content, {STATE_COLUMNS.format(row="d")} FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id) = (:vpd, p.person_id) AND d.content <> '{{}}'
        AND (d.state IN ('wanted', 'withdrawing', 'held') OR NOT :only_due) OFFSET 0) d
ORDER BY d.person_id, d.achieved_on, d.key
""")

_REQUEUE: Final = text("""
UPDATE outbound.deliveries d SET state = CASE WHEN d.state = 'refused' THEN 'wanted' ELSE 'withdrawing' END,
    code = '', withdrawals = (
    SELECT COALESCE(jsonb_agg(c), '[]') FROM jsonb_array_elements(d.retired) c
    WHERE (d.written || d.withdrawals) @> jsonb_build_array(c))
WHERE d.vpd = :vpd AND d.code IN ('account-suspended', 'unknown-account')
    AND (d.state = 'refused' OR d.state IN ('delivered', 'superseded') AND d.ended <> '' AND EXISTS (
        SELECT FROM jsonb_array_elements(d.retired) c WHERE d.written @> jsonb_build_array(c)))
    AND d.person_id = ANY(CAST(:owners AS text[]))
""")
"""If the write was a correction, the withdrawal of the old copy was refused with it."""

_MANAGED: Final = text(f"""
SELECT a.seen->>'idnumber' FROM outbound.accounts a
WHERE a.vpd = :vpd AND a.seen IS NOT NULL AND {build_write_condition("training", "a")}
""")

_UNREAD: Final = text(f"""
SELECT o.person_id, o.lms_id, EXISTS (SELECT FROM outbound.deliveries d WHERE (d.vpd, d.person_id) = (:vpd, o.person_id)
    AND (d.there OR d.state = 'delivered')) AS has_training
FROM (SELECT o.person_id, COALESCE(o.seen->>'lms_id', '') AS lms_id FROM outbound.accounts o
    WHERE o.vpd = :vpd AND o.seen IS NOT NULL AND NOT {IS_READ}
    ORDER BY o.person_id <> ALL(CAST(:owners AS text[])), o.person_id LIMIT :limit) o
""")

HAS_AWAITING: Final = has_rows("outbound.accounts o", IS_AWAITING_HISTORY.format(row="o"))
_AWAITING: Final = text(
    f"SELECT o.vpd, o.person_id FROM outbound.accounts o WHERE {IS_AWAITING_HISTORY.format(row='o')}"
)
