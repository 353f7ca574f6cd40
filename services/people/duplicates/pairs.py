"""Queries for suspected duplicates and operators' decisions about them."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final, Literal

from sqlalchemy import Row, Subquery, literal, select, text, tuple_, union_all
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.duplicates.rules import Identity
from services.people.schema import DUPLICATES, IS_IMPLIED, LINKS
from services.people.store import PersonKey, key_columns
from shared.db.bulk import build_unnest, execute_bulk

PairState = Literal["open", "gone", "same", "different"]

PairKey = tuple[str, str, str]
"""A (VPD, lower person ID, higher person ID) tuple."""

MAX_SHARED_RECORDS: Final = 20
"""A birth date and name, or an NI number, shared by more records than this is a placeholder.

It identifies nobody, and comparing all such pairs would be too expensive.
"""

MAX_FACTS_SCANNED: Final = 100
"""The most date slices scanned to find those records."""


_A_TO_Z: Final = frozenset("abcdefghijklmnopqrstuvwxyz")


@dataclass(frozen=True, slots=True)
class Pair:
    """Two records, the columns in which they agree, and the pair's revision."""

    key: PairKey
    agree: tuple[str, ...]
    revision: int
    state: PairState


def pair_key(vpd: str, person_id: str, other_id: str) -> PairKey:
    """Return the key of a pair, given in either order."""
    low, high = sorted((person_id, other_id))
    return vpd, low, high


async def find_candidates(
    connection: AsyncConnection, identities: Mapping[PersonKey, Identity]
) -> set[tuple[PersonKey, PersonKey]]:
    """Return candidate duplicates of these people: a superset, found by index.

    Names are compared more loosely than in the final check, using only the letters a to z.
    """
    wanted = [
        (vpd, person_id, identity.ni_number, identity.birth_date, _ascii_letters(name))
        for (vpd, person_id), identity in identities.items()
        for name in sorted(identity.names) or [""]
    ]
    rows = await execute_bulk(connection, _CANDIDATES, ("vpd", "person_id", "ni_number", "birth", "name"), wanted)
    return {((row.vpd, row.person_id), (row.vpd, row.other)) for row in rows}


async def find_candidates_in(
    connection: AsyncConnection, vpd: str, identities: Mapping[PersonKey, Identity]
) -> set[tuple[PersonKey, PersonKey]]:
    """Return the candidates in the trust ``vpd`` for people of other trusts."""
    keys = list(identities)
    # Each is looked up as a record of that trust, under an ID that no record has.
    stand_ins = {(vpd, f" {index}"): identities[key] for index, key in enumerate(keys)}
    return {(keys[int(index)], other) for (_, index), other in await find_candidates(connection, stand_ins)}


async def load_pair_states(connection: AsyncConnection, people: Iterable[PersonKey]) -> dict[PairKey, PairState]:
    """Return the state of every pair that includes any of these people."""
    rows = await connection.execute(_PAIRS_OF, key_columns(people))
    return {(row.vpd, row.person_id, row.other_person_id): row.state for row in rows}


async def load_decided_by_others(
    connection: AsyncConnection, people: Iterable[PersonKey], who: str
) -> dict[PairKey, PairState]:
    """Return the state of these people's pairs that anyone but ``who`` has decided or undone last."""
    rows = await connection.execute(_PAIRS_OF, key_columns(people))
    return {(row.vpd, row.person_id, row.other_person_id): row.state for row in rows if row.who and row.who != who}


async def find_with_shared_ni_number(connection: AsyncConnection, numbers: Mapping[PersonKey, str]) -> set[PersonKey]:
    """Return the people whose NI number their trust holds with several birth dates, so that it identifies nobody."""
    wanted = [(*key, number) for key, number in numbers.items() if number]
    rows = await execute_bulk(connection, _SHARED_NI_NUMBERS, ("vpd", "person_id", "ni_number"), wanted)
    return {(row.vpd, row.person_id) for row in rows}


async def save_agreements(connection: AsyncConnection, agreements: Mapping[PairKey, tuple[str, ...]]) -> list[Pair]:
    """Store the columns in which pairs now agree, if any. Return the pairs that are new or changed.

    Operator decisions are preserved. Pairs are written in key order.
    """
    columns = ("vpd", "person_id", "other", "agree")
    ordered = [(*key, ",".join(agreements[key])) for key in sorted(agreements)]
    await execute_bulk(connection, _INSERT_NEW, columns, ordered)
    rows = await execute_bulk(connection, _UPDATE_AGREEMENTS, columns, ordered)
    return [
        Pair((row.vpd, row.person_id, row.other_person_id), tuple(row.agree), row.revision, row.state) for row in rows
    ]


async def load_duplicate_groups(
    connection: AsyncConnection, people: Iterable[PersonKey]
) -> dict[PersonKey, tuple[str, ...]]:
    """Return, for each person with confirmed duplicates, the person IDs of all their records."""
    groups: dict[PersonKey, set[str]] = {}
    for row in await connection.execute(_GROUPS, key_columns(people)):
        groups.setdefault((row.vpd, row.person_id), {row.person_id}).add(row.other)
    return {key: tuple(sorted(members)) for key, members in groups.items()}


async def save_decision(
    connection: AsyncConnection, key: PairKey, state: PairState, who: str, why: str, at: datetime
) -> PairState | None:
    """Store a decision, or undo one (``open``). Return the previous state, or None for an unknown pair.

    A pair that was never suspected can also be marked as the same person.
    """
    params = dict(zip(("vpd", "person_id", "other"), key, strict=True))
    before: PairState | None = await connection.scalar(_LOCK_STATE, params)
    decided = {"state": state, "who": who, "why": why, "at": None if state == "open" else at}
    await connection.execute(_DECIDE, params | decided)
    return before


async def list_pairs(
    connection: AsyncConnection, vpd: str, state: str, limit: int, after: tuple[str, str, str] = ("", "", "")
) -> Sequence[Row[Any]]:
    """Return a page of a trust's pairs after two person IDs and the other trust, optionally filtered by state."""
    listed = _select_listed(vpd)
    order = (listed.c.person_id, listed.c.other_person_id, listed.c.other_vpd)
    query = select(listed).where(tuple_(*order) > tuple_(*map(literal, after)))
    if state:
        query = query.where(listed.c.state == state)
    return (await connection.execute(query.order_by(*order).limit(limit))).all()


async def get_pair(
    connection: AsyncConnection, vpd: str, person_id: str, other_id: str, other_vpd: str = ""
) -> Sequence[Row[Any]]:
    """Return the row for two records as a list of at most one. Within a trust they may be given in either order."""
    if not other_vpd:
        _, person_id, other_id = pair_key(vpd, person_id, other_id)
    query = select(_select_listed(vpd)).filter_by(person_id=person_id, other_person_id=other_id, other_vpd=other_vpd)
    return (await connection.execute(query)).all()


def _select_listed(vpd: str) -> Subquery:
    """Select a trust's own pairs, whose ``other_vpd`` is empty, and its side of the pairs on a shared site."""
    names = ("person_id", "other_person_id", "state", "agree", "who", "why", "decided_at")
    own = select(*DUPLICATES.c[names], literal("").label("other_vpd")).where(
        DUPLICATES.c.vpd == vpd, text(f"NOT {IS_IMPLIED}")
    )
    shared = select(*LINKS.c[names], LINKS.c.other_vpd).where(LINKS.c.vpd == vpd, LINKS.c.purpose == "shared-site")
    return union_all(own, shared).subquery()


def _ascii_letters(name: str) -> str:
    return "".join(char for char in name if char in _A_TO_Z)


def _candidate_sql(condition: str, precondition: str) -> str:
    """Return SQL that finds the people sharing a value with each input, unless too many share it."""
    return f"""
    SELECT s.vpd, s.person_id, o.owner AS other FROM said s
    CROSS JOIN LATERAL (
        SELECT array_agg(DISTINCT f.owner) AS owners, count(*) AS facts FROM (
            SELECT f.owner FROM people.facts f WHERE f.vpd = s.vpd AND {condition} LIMIT {MAX_FACTS_SCANNED}
        ) f
    ) g CROSS JOIN LATERAL unnest(g.owners) AS o(owner)
    WHERE {precondition} AND g.facts < {MAX_FACTS_SCANNED} AND cardinality(g.owners) <= {MAX_SHARED_RECORDS} AND
        o.owner <> s.person_id
    """


_SAME_NAME: Final = "regexp_replace(lower((f.data ->> '{column}') COLLATE \"C\"), '[^a-z]', '', 'g') = s.name"
_SAME_BIRTH_DATE: Final = "f.data ->> 'date_of_birth' = s.birth"

_CANDIDATES: Final = text(
    "WITH said AS MATERIALIZED (SELECT * FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), "
    "CAST(:ni_number AS text[]), CAST(:birth AS text[]), CAST(:name AS text[])) "
    "AS t(vpd, person_id, ni_number, birth, name))"
    + " UNION ".join(
        (
            _candidate_sql("f.data ->> 'ni_number' = s.ni_number", "s.ni_number <> ''"),
            _candidate_sql(
                (f"{_SAME_BIRTH_DATE} AND {_SAME_NAME.format(column='last_name')}"), "s.birth <> '' AND s.name <> ''"
            ),
            _candidate_sql(
                f"{_SAME_BIRTH_DATE} AND {_SAME_NAME.format(column='previous_last_name')}",
                "s.birth <> '' AND s.name <> ''",
            ),
        )
    )
)

_SHARED_NI_NUMBERS: Final = text(f"""
SELECT t.vpd, t.person_id FROM {build_unnest("vpd", "person_id", "ni_number")}
WHERE (SELECT count(DISTINCT birth) FROM (SELECT f.data ->> 'date_of_birth' AS birth FROM people.facts f
    WHERE f.vpd = t.vpd AND f.data ->> 'ni_number' = t.ni_number LIMIT {MAX_FACTS_SCANNED}) holders) > 1
""")

_PAIRS_OF: Final = text("""
SELECT d.vpd, d.person_id, d.other_person_id, d.state, d.who FROM people.duplicates d
JOIN unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, person_id) USING (vpd, person_id)
UNION
SELECT d.vpd, d.person_id, d.other_person_id, d.state, d.who FROM people.duplicates d
JOIN unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, other) ON d.vpd = t.vpd
    AND d.other_person_id = t.other
""")

_INSERT_NEW: Final = text("""
INSERT INTO people.duplicates (vpd, person_id, other_person_id, agree, state, revision)
SELECT t.vpd, t.person_id, t.other, CAST('[]' AS jsonb), 'gone', 0
FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:other AS text[]), CAST(:agree AS text[]))
    AS t(vpd, person_id, other, agree)
WHERE t.agree <> '' ORDER BY 1, 2, 3 ON CONFLICT (vpd, person_id, other_person_id) DO NOTHING
""")

_UPDATE_AGREEMENTS: Final = text("""
WITH said AS (
    SELECT t.vpd, t.person_id, t.other, to_jsonb(string_to_array(t.agree, ',')) AS agree
    FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:other AS text[]), CAST(:agree AS text[]))
        AS t(vpd, person_id, other, agree)
), held AS MATERIALIZED (
    SELECT d.vpd, d.person_id, d.other_person_id, s.agree FROM people.duplicates d
    JOIN said s ON (d.vpd, d.person_id, d.other_person_id) = (s.vpd, s.person_id, s.other)
    WHERE d.agree <> s.agree ORDER BY 1, 2, 3 FOR UPDATE OF d
)
UPDATE people.duplicates d SET agree = h.agree, revision = d.revision + 1, state = CASE
    WHEN d.state NOT IN ('open', 'gone') THEN d.state WHEN h.agree = CAST('[]' AS jsonb) THEN 'gone' ELSE 'open' END
FROM held h WHERE (d.vpd, d.person_id, d.other_person_id) = (h.vpd, h.person_id, h.other_person_id)
RETURNING d.vpd, d.person_id, d.other_person_id, d.agree, d.state, d.revision
""")

_GROUPS: Final = text("""
WITH RECURSIVE asked AS (
    SELECT t.vpd, t.person_id, t.person_id AS other
    FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, person_id)
), linked AS (
    SELECT * FROM asked
    UNION
    SELECT l.vpd, l.person_id, d.other FROM linked l CROSS JOIN LATERAL (
        SELECT d.other_person_id AS other FROM people.duplicates d
        WHERE d.vpd = l.vpd AND d.person_id = l.other AND d.state = 'same'
        UNION ALL
        SELECT d.person_id FROM people.duplicates d
        WHERE d.vpd = l.vpd AND d.other_person_id = l.other AND d.state = 'same'
    ) d
)
SELECT vpd, person_id, other FROM linked WHERE other <> person_id
""")

_LOCK_STATE: Final = text("""
SELECT state FROM people.duplicates WHERE (vpd, person_id, other_person_id) = (:vpd, :person_id, :other) FOR UPDATE
""")

_DECIDE: Final = text("""
INSERT INTO people.duplicates AS held (vpd, person_id, other_person_id, agree, state, revision, who, why, decided_at)
VALUES (:vpd, :person_id, :other, CAST('[]' AS jsonb), :state, 0, :who, :why, :at)
ON CONFLICT (vpd, person_id, other_person_id) DO UPDATE SET who = excluded.who, why = excluded.why,
    decided_at = excluded.decided_at, state = CASE WHEN excluded.state = 'open' AND held.agree = CAST('[]' AS jsonb)
    THEN 'gone' ELSE excluded.state END
""")
