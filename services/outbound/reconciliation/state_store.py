"""Loads the desired, last written and observed state of a page of people."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.pending import AccountRow
from services.outbound.accounts.shared_addresses import HAS_SHARED_ADDRESS
from services.outbound.reconciliation.comparison import Delivery
from services.outbound.reconciliation.delivery_sql import IS_LIVE, UNWANTED_COPIES
from services.outbound.schema import UNWANTED_IN_LMS
from shared.events import LmsCompletion, Person
from shared.lms.writer_port import Account, Candidate, ObservedTraining


class _StoredPerson(msgspec.Struct, array_like=True, gc=False):
    person_id: str
    revision: int
    person: Person
    seen: Account | None
    matched: str
    directory_name: str
    closed_on: date | None
    taken: dict[str, str]
    has_shared_address: bool
    is_disputed: bool
    deliveries: list[Delivery] | None
    completions: list[LmsCompletion] | None
    removed: list[LmsCompletion] | None
    account: Candidate | None
    training: list[ObservedTraining] | None


@dataclass(frozen=True, slots=True)
class PersonRecords:
    """Everything stored about one account. ``deliveries`` includes those of the person's duplicate records."""

    row: AccountRow
    is_disputed: bool
    deliveries: list[Delivery]
    completions: list[LmsCompletion]
    removed: list[LmsCompletion]
    observed_account: Candidate | None
    observed_training: list[ObservedTraining]


async def load_duplicates(connection: AsyncConnection, vpd: str) -> dict[str, str]:
    """Return the person whose account receives each duplicate record's training."""
    return {row.person_id: row.same_as for row in await connection.execute(_DUPLICATES, {"vpd": vpd})}


async def load_page(
    connection: AsyncConnection, vpd: str, duplicates: dict[str, str], after: str, limit: int
) -> list[PersonRecords]:
    """Return the next people in order of ID."""
    owners = {"duplicate": list(duplicates), "owner": list(duplicates.values())}
    params = {"vpd": vpd, "after": after, "limit": limit, **owners}
    return [_to_records(_DECODER.decode(row)) for row in await connection.scalars(_PAGE, params)]


async def load_observed_training(
    connection: AsyncConnection, vpd: str, people: Sequence[str]
) -> dict[str, list[ObservedTraining]]:
    """Return these people's observed training."""
    rows = await connection.execute(_OBSERVED_TRAINING, {"vpd": vpd, "people": people})
    return {row.person_id: msgspec.convert(row.records, list[ObservedTraining]) for row in rows}


def _to_records(stored: _StoredPerson) -> PersonRecords:
    row = AccountRow(
        stored.person_id,
        stored.revision,
        stored.person,
        stored.seen,
        stored.matched,
        stored.directory_name,
        closed_on=stored.closed_on,
        taken=stored.taken,
        has_shared_address=stored.has_shared_address,
    )
    return PersonRecords(
        row,
        stored.is_disputed,
        stored.deliveries or [],
        stored.completions or [],
        stored.removed or [],
        stored.account,
        stored.training or [],
    )


_DECODER: Final = msgspec.json.Decoder(_StoredPerson)

_DUPLICATES: Final = text(
    "SELECT person_id, person->>'same_as' AS same_as FROM outbound.accounts "
    "WHERE vpd = :vpd AND person->>'same_as' <> ''"
)

_OBSERVED_TRAINING: Final = text(
    "SELECT person_id, records FROM outbound.observed_training "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"
)

_PAGE: Final = text(f"""
SELECT CAST(json_build_array(a.person_id, a.revision, a.person, a.seen, a.matched, a.directory_name, a.closed_on,
    a.taken, {HAS_SHARED_ADDRESS},
    COALESCE((SELECT m.state = 'returning' OR m.state = 'asked' AND (m.reason <> 'account-gone' OR m.candidates <> '[]')
        AND a.matched = 'asked' FROM outbound.matches m WHERE (m.vpd, m.person_id) = (a.vpd, a.person_id)), false),
    (SELECT json_agg(json_build_array(d.person_id, d.key, d.kind, COALESCE(d.content->>'certification', ''),
        COALESCE(d.content->>'achieved_on', ''), COALESCE(d.content->>'expires_on', ''),
        CASE WHEN d.state IN ('wanted', 'refused') THEN 'pending' WHEN {IS_LIVE.format(row="d")} THEN 'written'
            ELSE 'ended' END,
        CASE WHEN d.retired <> '[]' AND d.state <> 'held'
        THEN (SELECT jsonb_agg(c) FROM jsonb_array_elements(d.retired) c
            WHERE NOT (d.written || d.withdrawals) @> jsonb_build_array(c)) END,
        CASE WHEN {UNWANTED_IN_LMS} THEN {UNWANTED_COPIES} END,
        CASE WHEN d.ended = 'superseded' THEN (SELECT jsonb_agg(c) FROM jsonb_array_elements(d.written) c
            WHERE NOT d.retired @> jsonb_build_array(c)) END))
    FROM outbound.deliveries d WHERE d.vpd = a.vpd AND d.person_id = ANY(
        ARRAY(SELECT t.duplicate FROM unnest(CAST(:duplicate AS text[]), CAST(:owner AS text[])) AS t(duplicate, owner)
            WHERE t.owner = a.person_id)
        || CASE WHEN a.person->>'same_as' <> '' THEN NULL ELSE ARRAY[a.person_id] END)),
    h.completions, h.removed,
    (SELECT o.account FROM outbound.observed_accounts o WHERE (o.vpd, o.person_id) = (a.vpd, a.person_id)),
    (SELECT o.records FROM outbound.observed_training o WHERE (o.vpd, o.person_id) = (a.vpd, a.person_id))) AS text)
FROM (SELECT * FROM outbound.accounts WHERE vpd = :vpd AND person_id > :after ORDER BY person_id LIMIT :limit) a
LEFT JOIN LATERAL (SELECT completions, removed FROM outbound.training_history
    WHERE (vpd, person_id) = (a.vpd, a.person_id) LIMIT 1) h ON true
ORDER BY a.person_id
""")
"""One JSON text per person, which is decoded straight into typed objects.

A match that only says that the account is gone, with no candidate, is not a dispute: the account is created again.
"""
