"""Queries for the completions that have a reference, whoever they are for."""

import re
from collections.abc import Sequence
from typing import Final, NamedTuple

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import FOLDED_REFERENCE
from shared.lms.files.references import fold_reference

_DIGITS: Final = "[0-9]+"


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


def describe_form(reference: str) -> str:
    """Return what a folded reference shares with the others of its series. One sender may have several series."""
    return re.sub(_DIGITS, "", reference)


async def list_session_forms(connection: AsyncConnection, vpd: str, file_no: int) -> set[str]:
    """Return the forms of reference of which, up to this file, half the rows share theirs with another person.

    It takes so many so that one repeated reference does not stop a sender's corrections. Rows of separate files share
    one only if both came before this file, and so have been kept as a session's.
    """
    return set(await connection.scalars(_SESSION_FORMS, {"vpd": vpd, "file_no": file_no}))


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

_SESSION_FORMS: Final = text(f"""
SELECT regexp_replace(reference, '{_DIGITS}', '', 'g') FROM (
    SELECT {FOLDED_REFERENCE} AS reference, min(owner) OVER in_file <> max(owner) OVER in_file
        OR min(owner) OVER of_session <> max(owner) OVER of_session AS is_shared
    FROM competency.facts
    WHERE vpd = :vpd AND entity = 'completion' AND file_no <= :file_no AND {FOLDED_REFERENCE} <> ''
        AND COALESCE(data ->> 'withdrawn', '') = ''
    WINDOW in_file AS (PARTITION BY {FOLDED_REFERENCE}, file_no), of_session AS (
        PARTITION BY {FOLDED_REFERENCE}, data ->> 'certification_idnumber', data ->> 'completed_at', file_no = :file_no)
) used GROUP BY 1 HAVING 2 * count(*) FILTER (WHERE is_shared) >= count(*)
""")

_LATER_ROWS: Final = text(f"""
SELECT data FROM competency.facts
WHERE vpd = :vpd AND entity = 'completion' AND {FOLDED_REFERENCE} = :reference AND file_no > :file_no
""")
