"""Operator commands for accounts: decide matches, and release or refuse held suspensions."""

from collections.abc import Sequence
from typing import Any, Final

from sqlalchemy import RowMapping, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts import guard
from services.outbound.accounts.match_decisions import MatchDecision, decide_matches
from services.outbound.accounts.match_views import list_open_matches as list_open_matches  # noqa: PLC0414
from services.outbound.decision_log import MatchVerdict
from services.outbound.groups.store import Policies
from services.outbound.schema import GUARDS
from shared.contracts.choices import MAX_ROWS
from shared.db.unit_of_work import UnitOfWorkFactory

MAX_LISTED: Final = MAX_ROWS


class AccountCommands:
    """Carries out and audits an operator's decisions."""

    def __init__(self, work: UnitOfWorkFactory, who: str, policies: Policies | None = None) -> None:
        """``policies`` is needed to decide for people with several records."""
        self._policies = policies or {}
        self._work = work
        self._who = who

    async def decide_match(
        self, vpd: str, person_id: str, verdict: MatchVerdict, why: str, lms_id: str = "", *, is_confirmed: bool = False
    ) -> dict[str, Any]:
        """Decide which account belongs to a person. Raises DecisionError if the decision is not possible."""
        decision = MatchDecision(person_id, verdict, lms_id, is_confirmed)
        (result,) = await decide_matches(self._work, vpd, [decision], self._who, why, policies=self._policies)
        return result

    async def decide_matches(self, vpd: str, decisions: Sequence[MatchDecision], why: str) -> list[dict[str, Any]]:
        """Store all the decisions, or raise DecisionError and store none."""
        return await decide_matches(self._work, vpd, decisions, self._who, why, policies=self._policies, is_bulk=True)

    async def release_suspensions(self, vpd: str, expected: int, why: str) -> dict[str, Any]:
        """Release the held suspensions. Raises DecisionError if their number is no longer ``expected``."""
        async with self._work.unit() as uow:
            day = self._work.clock.today()
            released = await guard.release(uow, vpd, day, expected=expected, who=self._who, why=why)
        return {"released": released}

    async def refuse_suspensions(self, vpd: str, expected: int, why: str) -> dict[str, Any]:
        """Record that the held suspensions must stay held. Raises DecisionError."""
        async with self._work.unit() as uow:
            day = self._work.clock.today()
            await guard.refuse(uow, vpd, day, expected=expected, who=self._who, why=why)
        return {"refused": expected}


async def list_guard_days(connection: AsyncConnection, vpd: str) -> list[dict[str, Any]]:
    """Return the days on which suspensions were held, newest first. ``waiting`` counts those still held."""
    query = select(GUARDS).where(GUARDS.c.vpd == vpd).order_by(GUARDS.c.day.desc()).limit(MAX_LISTED)
    rows = (await connection.execute(query)).all()
    held = await guard.count_held(connection, vpd)
    newest = next((row.day for row in rows if row.released_at is None), None)
    return [
        {
            "day": row.day.isoformat(),
            "suspensions": row.suspensions,
            "accounts": row.accounts,
            "held_at": row.held_at.isoformat(),
            "released_at": row.released_at.isoformat() if row.released_at else None,
            "waiting": held if row.day == newest else 0,
        }
        for row in rows
    ]


async def get_account_status(connection: AsyncConnection, vpd: str, person_id: str) -> dict[str, Any] | None:
    """Return an account's status as keys, states and codes, without personal values."""
    result = await connection.execute(_ACCOUNT, {"vpd": vpd, "person_id": person_id})
    row = result.mappings().one_or_none()
    return None if row is None else _status_json(row)


async def list_pending_accounts(
    connection: AsyncConnection, vpd: str, after: str = "", limit: int = MAX_LISTED, *, warnings: bool = False
) -> list[dict[str, Any]]:
    """Return the status of accounts that are not created, were refused or have uncleared values, by person ID.

    With ``warnings``, return instead the active accounts that have a substituted value.
    """
    rows = await connection.execute(
        _WITH_WARNINGS if warnings else _WAITING, {"vpd": vpd, "after": after, "limit": limit}
    )
    return [_status_json(row) for row in rows.mappings()]


def _status_json(row: RowMapping) -> dict[str, Any]:
    return {**row, "closes_on": row["closes_on"].isoformat() if row["closes_on"] else None}


_POSSIBLE_DUPLICATE: Final = (
    "CASE WHEN own_person IS NOT NULL AND holder IN ('', vpd || '-' || person_id) "
    "THEN NULLIF(person->>'same_as', COALESCE(own_person->>'same_as', '')) END"
)

_SHOWN: Final = f"""
SELECT person_id, person->>'state' AS state, seen->>'idnumber' AS idnumber, seen IS NOT NULL AS made,
    CAST(seen->>'suspended' AS boolean) AS suspended, seen->>'account_type' AS account_type, dirty AS waiting, refused,
    matched, CASE WHEN seen IS NOT NULL OR COALESCE(person->>'same_as', '') = '' THEN closes_on END AS closes_on,
    jobs_refused, (SELECT array_agg(key) FROM jsonb_object_keys(jobs) AS key) AS jobs,
    string_to_array(warnings, ' ') AS warnings, uncleared,
    NULLIF(NULLIF(holder, ''), vpd || '-' || person_id) AS uses_account, {_POSSIBLE_DUPLICATE} AS may_be_same_as
FROM outbound.accounts WHERE vpd = :vpd
"""  # noqa: S608 - constants

_ACCOUNT: Final = text(f"{_SHOWN} AND person_id = :person_id")

_WITH_WARNINGS: Final = text(
    f"{_SHOWN} AND person_id > :after AND warnings <> '' AND NOT CAST(seen->>'suspended' AS boolean) "
    "ORDER BY person_id LIMIT :limit"
)

_WAITING: Final = text(
    f"{_SHOWN} AND person_id > :after AND (refused <> '' OR uncleared <> '{{}}' "
    f"OR seen IS NULL AND (dirty OR matched = 'asked' OR {_POSSIBLE_DUPLICATE} IS NOT NULL)) "
    "ORDER BY person_id LIMIT :limit"
)
