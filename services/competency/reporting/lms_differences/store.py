"""Finds out which of the LMS's completions the bridge has decided on."""

from collections import defaultdict
from collections.abc import Iterable
from datetime import date
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.bulk import to_json


class Completion(msgspec.Struct, frozen=True, gc=False):
    """A certification that a person completed on a day."""

    person_id: str
    certification: str
    day: date


async def load_decided(connection: AsyncConnection, vpd: str, completions: Iterable[Completion]) -> set[Completion]:
    """Return the completions by these people on these days that have a decision, from either source."""
    days: dict[str, list[date]] = defaultdict(list)
    for completion in completions:
        days[completion.person_id].append(completion.day)
    # In the order of the index, so that each page of the table is read once.
    people = [{"person_id": person_id, "days": days[person_id]} for person_id in sorted(days)]
    rows = await connection.execute(_DECIDED, {"vpd": vpd, "people": to_json(people)})
    return {Completion(*row) for row in rows}


_DECIDED: Final = text("""
SELECT t.person_id, d.certification, CAST(d.day AS date)
FROM json_to_recordset(CAST(CAST(:people AS text) AS json)) AS t(person_id text, days text[])
CROSS JOIN LATERAL (
    SELECT * FROM (
        SELECT decision ->> 'certification' AS certification,
            COALESCE(NULLIF(decision -> 'provenance' ->> 'day', ''), decision ->> 'achieved_on') AS day
        FROM competency.decisions WHERE (vpd, person_id) = (:vpd, t.person_id)) own
    WHERE day = ANY(t.days) OFFSET 0) d
""")
"""The decisions stay in the database, because loading and decoding them takes several times as long."""
