"""PostgreSQL's built-in array types, which asyncpg would otherwise look up in every new session.

That takes four round trips and 10 to 20 ms, longer than most of the work for which a session is opened.
"""

from typing import Final, NamedTuple

import asyncpg


class ElementType(NamedTuple):
    """The type of an array's elements."""

    oid: int
    name: str


ARRAY_TYPES: Final = {
    199: ElementType(114, "json"),
    1000: ElementType(16, "bool"),
    1001: ElementType(17, "bytea"),
    1005: ElementType(21, "int2"),
    1007: ElementType(23, "int4"),
    1015: ElementType(1043, "varchar"),
    1016: ElementType(20, "int8"),
    1022: ElementType(701, "float8"),
    1115: ElementType(1114, "timestamp"),
    1182: ElementType(1082, "date"),
    1185: ElementType(1184, "timestamptz"),
    3807: ElementType(3802, "jsonb"),
}
"""By the array's OID, which is the same on every server. asyncpg itself knows ``text[]``."""


def register_array_types(session: asyncpg.Connection) -> None:
    """Tell a new session about the types in ``ARRAY_TYPES``. Setting a codec afterwards makes it forget them."""
    session.get_settings().register_data_types([_describe_array(oid) for oid in ARRAY_TYPES])  # type: ignore[no-untyped-call]


def _describe_array(oid: int) -> dict[str, object]:
    """Return the row that asyncpg's own query would find."""
    element = ARRAY_TYPES[oid]
    return {
        "oid": oid,
        "ns": "pg_catalog",
        "name": f"_{element.name}",
        "kind": b"b",
        "elemtype": element.oid,
        "elemtype_name": element.name,
        "elemdelim": b",",
        "basetype": None,
        "range_subtype": None,
        "attrtypoids": None,
    }
