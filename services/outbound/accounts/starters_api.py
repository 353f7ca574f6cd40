"""HTTP API for the accounts of everyone who starts in a period."""

from typing import Final

from fastapi import APIRouter
from sqlalchemy import text

from shared.contracts import starters as contract
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle

# `same_as` without an operator's decision in `own_person` is a likely duplicate, which gets no account yet.
_STATUSES: Final = text("""
WITH starters AS MATERIALIZED (
    SELECT person_id, person->>'same_as' AS same_as FROM outbound.accounts
    WHERE vpd = :vpd AND (person->>'state' = 'applicant' OR person->>'hire_date' BETWEEN :first AND :last)
)
SELECT person_id, CASE
    WHEN holder <> '' AND split_part(holder, '-', 1) <> vpd THEN 'other_trust'
    WHEN NOT CAST(seen->>'suspended' AS boolean) THEN 'ready'
    WHEN refused <> '' THEN 'refused'
    WHEN matched = 'asked' OR seen IS NULL AND own_person IS NOT NULL
        AND COALESCE(person->>'same_as', '') <> COALESCE(own_person->>'same_as', '') THEN 'needs_decision'
    WHEN seen IS NOT NULL AND NOT dirty THEN 'suspended'
    ELSE 'waiting' END AS status
FROM outbound.accounts
WHERE vpd = :vpd AND person_id = ANY(ARRAY(SELECT person_id FROM starters UNION SELECT same_as FROM starters))
""")


def add_starter_routes(router: APIRouter, reader: TrustReader) -> None:
    """Add the route."""

    @handle(router, contract.LIST_ACCOUNTS)
    async def list_starter_accounts(vpd: Vpd, query: contract.PeriodQuery) -> dict[str, str]:
        """Show, by person ID, whether the account is ready for each applicant and each person hired in the period."""
        params = {"vpd": vpd, "first": query.first.isoformat(), "last": query.last.isoformat()}
        async with reader.trust(vpd) as connection:
            return {row.person_id: row.status for row in await connection.execute(_STATUSES, params)}
