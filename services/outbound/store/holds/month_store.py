"""Loads what held changes would do to a month's staff and training."""

from collections.abc import Collection, Mapping, Sequence
from typing import Final, NamedTuple

import msgspec
from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.holds import HeldChange, HoldKind
from services.outbound.store.schema import ACCOUNTS, HELD_CHANGES
from shared.common.basis import DOUBTS
from shared.db.bulk import build_unnest, execute_bulk
from shared.db.conditions import one_of
from shared.events import Person
from shared.events.month_ends import HeldItem, HeldMatter


class TrainingRow(NamedTuple):
    """A record of training that was valid on the month's last day."""

    person_id: str
    key: str
    competence: str
    achieved_on: str
    expires_on: str
    is_ended_early: bool

    def to_item(self, matter: HeldMatter, *, is_rejected: bool) -> HeldItem:
        """Return it as it is reported to ``competency``."""
        training = (self.competence, self.achieved_on, self.expires_on)
        return HeldItem(matter, self.person_id, is_rejected, *training, is_ended_early=self.is_ended_early)


async def is_behind(connection: AsyncConnection, vpd: str, applied: Mapping[str, int]) -> bool:
    """Return whether the events of these files, given by stream, have yet to arrive."""
    reached = {row.stream: row.upto for row in await connection.execute(_GATES, {"vpd": vpd})}
    return any(reached.get(stream, 0) < file_no for stream, file_no in applied.items())


async def load_people(connection: AsyncConnection, vpd: str, person_ids: Collection[str]) -> dict[str, Person]:
    """Return people as ESR now has them, by ID."""
    accounts = ACCOUNTS.c
    query = select(accounts.person_id, accounts.person).where(
        accounts.vpd == vpd, one_of(accounts.person_id, person_ids)
    )
    return {row.person_id: msgspec.convert(row.person, Person) for row in await connection.execute(query)}


async def load_training(
    connection: AsyncConnection, vpd: str, changes: Sequence[HeldChange], day: str, *, is_from_esr: bool
) -> list[TrainingRow]:
    """Return the training of those of these changes that concern ``day``."""
    statement = text(_HELD.format(table="deliveries" if is_from_esr else "completions"))
    keys = [(change.person_id, change.own_key) for change in changes]
    rows = await execute_bulk(connection, statement, ("person_id", "key"), keys, vpd=vpd, day=day)
    return [TrainingRow(*row) for row in rows]


async def load_doubted(connection: AsyncConnection, vpd: str, day: str) -> list[TrainingRow]:
    """Return the completions with a doubtful basis that concern ``day`` and may yet be loaded by ESR."""
    rows = await connection.execute(_DOUBTED, {"vpd": vpd, "day": day, "bases": list(DOUBTS)})
    return [TrainingRow(*row) for row in rows]


async def mark_kept(connection: AsyncConnection, vpd: str, changes: Sequence[HeldChange]) -> None:
    """Remember that ESR's removal of this training was rejected. The mark goes when ESR has the training again."""
    keys = sorted((change.person_id, change.own_key) for change in changes)
    await execute_bulk(connection, _MARK_KEPT, ("person_id", "key"), keys, vpd=vpd)


async def load_kept(connection: AsyncConnection, vpd: str, day: str) -> list[TrainingRow]:
    """Return the training that concerns ``day``, and whose removal by ESR was rejected and has not been corrected."""
    return [TrainingRow(*row) for row in await connection.execute(_KEPT, {"vpd": vpd, "day": day})]


async def load_rejected_completions(connection: AsyncConnection, vpd: str, keys: Collection[str]) -> list[HeldChange]:
    """Return those of these changes that were rejected in the hold of completions for ESR."""
    held = HELD_CHANGES.c
    query = select(held.key, held.person_id, held.fingerprint, held.state, held.since)
    query = query.filter_by(vpd=vpd, kind=HoldKind.ESR_COMPLETIONS.value, state="rejected")
    rows = await connection.execute(query.where(one_of(held.key, keys)).order_by(held.key))
    return [HeldChange(**row) for row in rows.mappings()]


_GATES: Final = text("SELECT stream, upto FROM outbound.gates WHERE vpd = :vpd")

_EXPIRY: Final = "COALESCE(content->>'original_expiry', content->>'expires_on', '')"
_VALUES: Final = f"""r.person_id, r.key, COALESCE(content->>'competence_id', content->>'competence_name'),
    content->>'achieved_on', {_EXPIRY}, content->>'original_expiry' IS NOT NULL"""
_WAS_VALID: Final = f"content->>'achieved_on' <= :day AND COALESCE(NULLIF({_EXPIRY}, ''), :day) >= :day"

_HELD: Final = f"""
SELECT {_VALUES} FROM {build_unnest("person_id", "key")} CROSS JOIN LATERAL (
    SELECT * FROM outbound.{{table}} WHERE (vpd, person_id, key) = (:vpd, t.person_id, t.key) OFFSET 0) r
WHERE {_WAS_VALID}
"""

_DOUBTED: Final = text(f"""
SELECT {_VALUES} FROM outbound.completions r
WHERE vpd = :vpd AND state IN ('waiting', 'written', 'sent', 'overdue')
    AND NOT (withdrawn OR barred) AND content->>'basis' = ANY(CAST(:bases AS text[])) AND {_WAS_VALID}
""")

_MARK_KEPT: Final = text(f"""
UPDATE outbound.deliveries d SET content = d.content || jsonb_build_object('is_kept', true)
FROM {build_unnest("person_id", "key")}
WHERE (d.vpd, d.person_id, d.key) = (:vpd, t.person_id, t.key) AND d.ended = 'reported' AND d.content <> '{{}}'
""")

_KEPT: Final = text(f"""
SELECT {_VALUES} FROM outbound.deliveries r
WHERE vpd = :vpd AND ended = 'reported' AND content->>'is_kept' IS NOT NULL AND {_WAS_VALID}
""")
