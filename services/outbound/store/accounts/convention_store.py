"""Stores a site's convention for idnumbers, and reads the accounts that show it."""

from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.idnumbers import IdnumberConvention
from services.outbound.rules.accounts.idnumber_convention import IdnumberTally
from services.outbound.rules.accounts.ownership import keeps_idnumber
from shared.config import TrustConfig
from shared.db.bulk import to_json
from shared.events import Person


async def count_idnumbers(connection: AsyncConnection, trust: TrustConfig) -> IdnumberTally:
    """Count the idnumbers of a trust's accounts, including those that are linked and have not been written to."""
    params = {"vpd": trust.vpd, "keeps_all": keeps_idnumber(trust, is_imported=False)}
    tally = IdnumberTally()
    for row in await connection.execute(_IDNUMBERS, params):
        tally.add(msgspec.convert(row._asdict(), Person), row.idnumber)
    return tally


async def save_convention(connection: AsyncConnection, vpd: str, convention: IdnumberConvention | None) -> None:
    """Store the convention. If it has changed, the accounts that do not follow it are queued."""
    stored = await connection.execute(_SAVE, {"vpd": vpd, "convention": convention and to_json(convention)})
    if stored.rowcount and convention:
        await connection.execute(_REQUEUE, {"vpd": vpd} | convention.pattern._asdict())


_IDNUMBERS: Final = text("""
SELECT a.person_id, person->>'state' AS state, COALESCE(person->>'same_as', '') AS same_as,
    COALESCE(person->>'employee_number', '') AS employee_number,
    COALESCE(person->>'assignment_number', '') AS assignment_number,
    CASE WHEN matched NOT IN ('linked', 'asked') THEN seen->>'own_idnumber'
        WHEN seen IS NOT NULL THEN COALESCE(seen->>'own_idnumber', seen->>'idnumber')
        WHEN matched = 'linked' AND CAST(:keeps_all AS boolean) THEN (SELECT m.idnumber_before FROM outbound.matches m
            WHERE (m.vpd, m.person_id) = (a.vpd, a.person_id)) END AS idnumber
FROM outbound.accounts a WHERE a.vpd = :vpd
""")

_SAVE: Final = text("""
UPDATE outbound.policies SET idnumber_convention = CAST(CAST(:convention AS text) AS jsonb)
WHERE vpd = :vpd AND idnumber_convention IS DISTINCT FROM CAST(CAST(:convention AS text) AS jsonb)
""")

_REQUEUE: Final = text("""
WITH others AS MATERIALIZED (
    SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND NOT dirty AND NOT CAST(seen->>'suspended' AS boolean)
        AND COALESCE(seen->>'own_idnumber', '') <> :prefix || (person->>CAST(:source AS text)) || :suffix
    ORDER BY person_id FOR UPDATE
)
UPDATE outbound.accounts SET dirty = true WHERE vpd = :vpd AND person_id = ANY(ARRAY(SELECT person_id FROM others))
""")
