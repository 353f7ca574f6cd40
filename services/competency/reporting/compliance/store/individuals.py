"""Loads people with their training and exemptions, in forms that are fast for a whole trust."""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from datetime import date
from functools import cache, partial
from itertools import repeat
from typing import Any, Final

import msgspec
from sqlalchemy import TextClause, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.requirements.personal import ActiveExemption
from services.competency.reporting.requirements.staff import Individual, Staff, combine_records
from services.competency.reporting.requirements.versions import Limit
from services.competency.reporting.statistics.expiries import Column, ExpiryTable
from services.competency.schema import EXEMPTIONS, IS_HELD
from services.competency.training.translation.holdings import NEVER_EXPIRES, Holding
from shared.common.json_types import Json

MAX_PEOPLE_LOADED_BY_ID: Final = 2_000
"""For more people than this, reading the whole trust's training is faster."""


async def load_individuals(
    connection: AsyncConnection, vpd: str, humans: Iterable[str] | None = None, *, details: bool = True
) -> list[Individual]:
    """Return everyone in the trust, including leavers, or only those who have one of the person IDs ``humans``.

    Without ``details``, the fields that no count depends on (``_DETAILS``) are left empty.
    """
    params = await _build_filter_params(connection, vpd, humans)
    result = await connection.execute(_build_staff_query(is_filtered=humans is not None, details=details), params)
    columns = {name: values or () for name, values in result.mappings().one().items()}
    for name in _STAFF_LISTS:
        columns[name] = [tuple(items.split(_SEPARATOR)) if items else () for items in columns[name]]
    fields = (columns.get(field.name, repeat(field.default)) for field in _STAFF_FIELDS)
    return combine_records(map(Individual, *fields, zip(columns["person_id"], strict=True)))


async def load_holdings(
    connection: AsyncConnection, vpd: str, humans: Iterable[str] | None = None
) -> dict[str, list[Holding]]:
    """Return the training of all records of each person, by ``Individual.human``. ``humans`` is as above."""
    params = await _build_filter_params(connection, vpd, humans)
    rows = await connection.execute(_HOLDINGS[humans is not None], params)
    holdings: dict[str, list[Holding]] = defaultdict(list)
    for competence_id, owners, achieved, expires in rows.all():
        # Many people have the same training on the same day, and share one object.
        make_holding = cache(partial(_make_holding, competence_id))
        for human, holding in zip(owners.split(_SEPARATOR), map(make_holding, achieved, expires), strict=True):
            holdings[human].append(holding)
    return dict(holdings)


def _make_holding(competence_id: str, achieved_ordinal: int, expiry_ordinal: int | None) -> Holding:
    expires_on = None if expiry_ordinal is None else date.fromordinal(expiry_ordinal)
    return Holding(competence_id, date.fromordinal(achieved_ordinal), expires_on)


async def load_expiries(
    connection: AsyncConnection, vpd: str, individuals: Sequence[Individual], day: date, limits: Collection[Limit]
) -> ExpiryTable:
    """Return people's ``latest_expiries``, also within each of the ``limits``. It is faster than holdings."""
    people = [key for individual in individuals for key in individual.person_ids]
    is_filtered = len(people) <= MAX_PEOPLE_LOADED_BY_ID
    params = {"vpd": vpd, "day": day, "people": people if is_filtered else []}
    limited = [limit.competence_id for limit in limits]
    rows = (await connection.execute(_EXPIRIES[is_filtered], params | {"limited": limited})).all()
    return await asyncio.to_thread(ExpiryTable, individuals, _iter_columns(rows, limits))


def _iter_columns(
    rows: Iterable[Sequence[Any]], limits: Collection[Limit]
) -> Iterator[tuple[Column, list[str], list[int]]]:
    for competence_id, owners, expires, achieved in rows:
        person_ids = owners.split(_SEPARATOR)
        yield competence_id, person_ids, expires
        for limit in limits:
            if limit.competence_id == competence_id:
                shortened = map(limit.shorten, map(date.fromordinal, achieved), map(date.fromordinal, expires))
                yield limit, person_ids, [day.toordinal() for day in shortened]


async def load_exemptions(connection: AsyncConnection, vpd: str, day: date) -> list[ActiveExemption]:
    """Return the exemptions that are in force on a day."""
    columns = EXEMPTIONS.c
    query = select(columns.person_id, columns.subject, columns.competence_id, columns.ends_on)
    rows = await connection.execute(query.where(columns.vpd == vpd, columns.starts_on <= day, columns.ends_on >= day))
    return [ActiveExemption(*row) for row in rows]


async def load_row_versions(connection: AsyncConnection, vpd: str) -> list[tuple[object, ...]]:
    """Return a value that changes whenever a table that figures are counted from does."""
    rows = await connection.execute(_ROW_VERSIONS, {"vpd": vpd})
    return sorted(map(tuple, rows))


async def _build_filter_params(connection: AsyncConnection, vpd: str, person_ids: Iterable[str] | None) -> Json:
    """Return the parameters of ``_FILTERS``: the IDs, and those of their primary records.

    This is a separate query because PostgreSQL hashes only a constant array. It would search one that a subquery builds
    from end to end for each of the trust's rows, which takes a second for 1,000 people out of 20,000.
    """
    keys = list(person_ids or ())
    if keys:
        keys += await connection.scalars(_PRIMARY_RECORDS, {"vpd": vpd, "people": keys})
    return {"vpd": vpd, "humans": keys}


@cache
def _build_staff_query(*, is_filtered: bool, details: bool) -> TextClause:
    """Select one row of arrays: 20,000 rows with lists in them take twice as long, mostly in garbage collection."""
    columns = []
    for name in Staff.__struct_fields__:
        if name in _STAFF_LISTS:
            columns.append(f"array_agg(array_to_string({_STAFF_LISTS[name]}, '{_SEPARATOR}')) AS {name}")
        elif details or name not in _DETAILS:
            columns.append(f"array_agg({name}) AS {name}")
    return text(f"SELECT {', '.join(columns)} FROM competency.staff s WHERE {_FILTERS[is_filtered]}")


_PRIMARY_RECORDS: Final = text("""
SELECT human FROM competency.staff WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND human <> person_id
""")

_FILTERS: Final = {False: "s.vpd = :vpd", True: "s.vpd = :vpd AND s.human = ANY(CAST(:humans AS text[]))"}

_SEPARATOR: Final = "\x1f"

_STAFF_LISTS: Final = {
    "traits": "traits",
    "organisation_ids": "coalesce(organisation_ids, ARRAY[organisation_id])",
    "expected_traits": "expected_traits",
}

_STAFF_FIELDS: Final = msgspec.structs.fields(Staff)

_DETAILS: Final = frozenset(
    {"revision", "employee_number", "name", "position_name", "state", "email", "manager_person_id", "job_role"}
)


_HOLDINGS: Final = {
    is_filtered: text(f"""
SELECT h.competence_id, string_agg(s.human, '{_SEPARATOR}'),
    array_agg(h.achieved_on - DATE '{date.min}' + 1), array_agg(h.expires_on - DATE '{date.min}' + 1)
FROM competency.staff s JOIN competency.holdings h USING (vpd, person_id) WHERE {condition} GROUP BY h.competence_id
""")
    for is_filtered, condition in _FILTERS.items()
}

_EXPIRIES: Final = {
    is_filtered: text(f"""
SELECT competence_id, string_agg(person_id, '{_SEPARATOR}'),
    array_agg(coalesce(expires_on, DATE '{NEVER_EXPIRES}') - DATE '{date.min}' + 1),
    array_agg(achieved_on - DATE '{date.min}' + 1) FILTER (WHERE competence_id = ANY(CAST(:limited AS text[])))
FROM competency.holdings WHERE vpd = :vpd AND achieved_on <= :day {condition} GROUP BY competence_id
""")
    for is_filtered, condition in ((False, ""), (True, "AND person_id = ANY(CAST(:people AS text[]))"))
}
"""A row per competence needs no join or sort, and ordinals decode faster than dates."""

_ROW_VERSIONS: Final = text(
    " UNION ALL ".join(
        f"SELECT '{table}', count(*), sum(hashtextextended(CAST(xmin AS text), hashtid(ctid))) "
        f"FROM competency.{table} WHERE vpd = :vpd AND {IS_HELD if table == 'decisions' else 'true'}"
        for table in (
            "staff",
            "holdings",
            "decisions",
            "organisations",
            "org_unit_names",
            "exemptions",
            "lms_assignments",
            "lms_assignment_reads",
        )
    )
)
"""A checksum of each row's transaction and position. Any write changes it, whichever process made it."""
