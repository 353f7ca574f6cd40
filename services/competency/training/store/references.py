"""Queries for the completions that have a reference, whoever they are for."""

from collections.abc import Sequence
from typing import Final, NamedTuple

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import FOLDED_REFERENCE
from shared.lms.files.references import fold_reference


class StoredRow(NamedTuple):
    """A completion's fact."""

    key: str
    owner: str
    file_no: int
    line: int
    data: dict[str, str]
    human: str | None
    """The same for all of one person's records. None while nobody has the row's number or ID."""


async def list_sharing_rows(connection: AsyncConnection, vpd: str, file_no: int) -> list[StoredRow]:
    """Return the rows of a file whose reference another row has too, together with those."""
    return [StoredRow(*row) for row in await connection.execute(_SHARING, {"vpd": vpd, "file_no": file_no})]


async def list_later_rows(
    connection: AsyncConnection, vpd: str, reference: str, file_no: int
) -> Sequence[dict[str, str]]:
    """Return the completions that files after this one have under a reference."""
    params = {"vpd": vpd, "file_no": file_no, "reference": fold_reference(reference)}
    return (await connection.scalars(_LATER_ROWS, params)).all()


_SHARING: Final = text(f"""
WITH own AS MATERIALIZED (
    SELECT DISTINCT {FOLDED_REFERENCE} AS reference FROM competency.facts
    WHERE vpd = :vpd AND entity = 'completion' AND file_no = :file_no
)
SELECT key, owner, file_no, line, data, (SELECT human FROM competency.staff WHERE (vpd, person_id) = (:vpd, owner))
FROM own CROSS JOIN LATERAL (
    SELECT key, owner, file_no, line, data, count(*) OVER () AS sharers FROM competency.facts
    WHERE vpd = :vpd AND entity = 'completion' AND {FOLDED_REFERENCE} = own.reference
) f WHERE sharers > 1
""")

_LATER_ROWS: Final = text(f"""
SELECT data FROM competency.facts
WHERE vpd = :vpd AND entity = 'completion' AND {FOLDED_REFERENCE} = :reference AND file_no > :file_no
""")
