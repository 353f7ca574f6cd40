"""Queries for pairs between trusts. Each pair has one row in either trust, so a trust's reader sees its own side."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

import msgspec
from sqlalchemy import Row, delete, text, tuple_, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.partners import Partners
from services.people.links.model import CrossKey, CrossPair, CrossPairs, RecordKey, make_shared_site_key
from services.people.schema import LINKS, UNLINKED_PLACEMENTS
from services.people.store import key_columns


async def load_pairs(
    connection: AsyncConnection, people: Iterable[RecordKey], partners: Mapping[str, Partners]
) -> dict[CrossKey, CrossPair]:
    """Return these people's pairs that an agreement covers."""
    pairs: dict[CrossKey, CrossPair] = {}
    for row in await connection.execute(_PAIRS_OF, key_columns(people)):
        # Only the deciding trust's row has the operator's name and reason.
        if partners[row.vpd].allows(row.other_vpd, row.purpose, is_host=row.is_host):
            key = _parse_key(row)
            if key not in pairs or row.decided_by == row.vpd:
                pairs[key] = msgspec.convert(row._asdict(), CrossPair)
    return pairs


async def save_pairs(connection: AsyncConnection, pairs: CrossPairs) -> None:
    """Store both sides of these pairs. The caller must hold the locks of both records."""
    rows = [
        _build_row(key, pair, own, other)
        for key, pair in sorted(pairs.items())
        for own, other in ((key.first, key.second), (key.second, key.first))
    ]
    if rows:
        statement = insert(LINKS)
        values = {column.name: statement.excluded[column.name] for column in LINKS.c if not column.primary_key}
        await connection.execute(statement.on_conflict_do_update(constraint=LINKS.primary_key, set_=values), rows)


async def close_open_pairs(connection: AsyncConnection, vpd: str, partners: Partners) -> None:
    """Stop asking a trust about pairs with trusts that no longer share its site."""
    is_uncovered = (LINKS.c.vpd == vpd) & (LINKS.c.state == "open") & LINKS.c.other_vpd.not_in(partners.shared_site)
    await connection.execute(update(LINKS).where(is_uncovered).values(state="gone", agree=[]))


async def find_employees(connection: AsyncConnection, vpd: str, numbers: Iterable[str]) -> list[tuple[str, str]]:
    """Return the number and person ID of an employer's records that have, or had, one of these folded numbers."""
    rows = await connection.execute(_EMPLOYEES, {"vpd": vpd, "numbers": sorted(numbers)})
    return [(row.number, row.owner) for row in rows]


async def find_entries(
    connection: AsyncConnection, vpd: str, employer: str, numbers: Iterable[str]
) -> list[tuple[str, str]]:
    """Return the number and person ID of a host's entries that name this employer and one of these folded numbers."""
    rows = await connection.execute(_ENTRIES, {"vpd": vpd, "employer": employer, "numbers": sorted(numbers)})
    return [(row.number, row.owner) for row in rows]


async def replace_unlinked(
    connection: AsyncConnection, non_staff: Iterable[RecordKey], unlinked: Mapping[RecordKey, tuple[str, str]]
) -> None:
    """Store which of these people have a placement without a link, each with the employer's VPD and the reason."""
    if keys := sorted(non_staff):
        key_tuple = tuple_(UNLINKED_PLACEMENTS.c.vpd, UNLINKED_PLACEMENTS.c.person_id)
        await connection.execute(delete(UNLINKED_PLACEMENTS).where(key_tuple.in_(keys)))
    if unlinked:
        rows = [
            {"vpd": vpd, "person_id": person_id, "employer_vpd": employer, "reason": reason}
            for (vpd, person_id), (employer, reason) in unlinked.items()
        ]
        await connection.execute(insert(UNLINKED_PLACEMENTS), rows)


def _parse_key(row: Row[Any]) -> CrossKey:
    own, other = (row.vpd, row.person_id), (row.other_vpd, row.other_person_id)
    if row.purpose == "shared-site":
        return make_shared_site_key(own, other)
    return CrossKey("placement", own, other) if row.is_host else CrossKey("placement", other, own)


def _build_row(key: CrossKey, pair: CrossPair, own: RecordKey, other: RecordKey) -> dict[str, Any]:
    # An operator's reason is free text that may describe the person, so it stays in the operator's trust.
    is_foreign = pair.decided_by not in ("", own[0])
    return {
        "vpd": own[0],
        "person_id": own[1],
        "other_vpd": other[0],
        "other_person_id": other[1],
        "purpose": key.purpose,
        "is_host": key.purpose == "placement" and own == key.first,
        "state": pair.state,
        "agree": list(pair.agree),
        "employee_number": pair.employee_number,
        "periods": pair.periods,
        "decided_by": pair.decided_by,
        "who": f"trust {pair.decided_by}" if is_foreign else pair.who,
        "why": "decided by the other trust" if is_foreign else pair.why,
        "decided_at": pair.decided_at,
    }


_PAIRS_OF: Final = text("""
SELECT l.* FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, person_id)
CROSS JOIN LATERAL (SELECT * FROM people.links l WHERE (l.vpd, l.person_id) = (t.vpd, t.person_id) OFFSET 0) l
""")

# Both read facts, which are committed before deriving, so the later of two replicas sees the other's. They scan one
# trust's facts of one entity, once a batch: an index would slow down the trusts that have no placements.
_NUMBER: Final = "ltrim(data ->> 'employee_number', '0')"
_NUMBERED: Final = (
    f"SELECT DISTINCT {_NUMBER} AS number, owner FROM people.facts "
    f"WHERE vpd = :vpd AND {_NUMBER} = ANY(CAST(:numbers AS text[]))"
)
_EMPLOYEES: Final = text(f"{_NUMBERED} AND entity = 'person'")
_ENTRIES: Final = text(f"{_NUMBERED} AND entity = 'non_staff' AND data ->> 'employer_vpd' = :employer")
