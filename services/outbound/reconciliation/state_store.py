"""Loads the desired, last written and observed state of a page of people."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.pending import MANAGER_ACCOUNT, AccountRow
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
    manager_account: str
    is_disputed: bool
    deliveries: list[Delivery] | None
    completions: list[LmsCompletion] | None
    removed: list[LmsCompletion] | None
    account: Candidate | None
    training: list[ObservedTraining] | None


@dataclass(frozen=True, slots=True)
class PersonRecords:
    """Everything stored about one account. A merged record has no ``deliveries``."""

    row: AccountRow
    is_disputed: bool
    deliveries: list[Delivery]
    completions: list[LmsCompletion]
    removed: list[LmsCompletion]
    observed_account: Candidate | None
    observed_training: list[ObservedTraining]


async def load_page(connection: AsyncConnection, vpd: str, after: str, limit: int) -> list[PersonRecords]:
    """Return the next people in order of ID."""
    params = {"vpd": vpd, "after": after, "limit": limit}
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
        manager_account=stored.manager_account,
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

_OBSERVED_TRAINING: Final = text(
    "SELECT person_id, records FROM outbound.observed_training "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"
)

_PAGE: Final = text(f"""
SELECT CAST(json_build_array(a.person_id, a.revision, a.person, a.seen, a.matched, a.directory_name, a.closed_on,
    a.taken, {HAS_SHARED_ADDRESS}, {MANAGER_ACCOUNT},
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
    FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id) = (a.vpd, a.person_id) AND COALESCE(a.person->>'same_as', '') = ''),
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
