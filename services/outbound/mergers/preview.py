"""Reads what comes with the accounts that are still to be handed over, so that a plan lists only real changes."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.match_store import StoredMatch
from services.outbound.mergers.store import OLD_TRAINING
from services.outbound.mergers.training import InheritedCopy
from shared.lms.writer_port import JobAssignment


@dataclass(frozen=True, slots=True)
class PendingHandover:
    """An account as its old trust last wrote it. ``closed_on`` is the day on which that trust last suspended it."""

    old_key: str
    closed_on: date | None
    jobs: Sequence[JobAssignment]
    training: Sequence[InheritedCopy]


async def load_pending_handovers(
    connection: AsyncConnection, matches: Mapping[str, StoredMatch], old_trusts: Sequence[str]
) -> dict[str, PendingHandover]:
    """Return the handovers among these links, by the new person ID."""
    people = {
        (old_vpd, old_person_id): person_id
        for person_id, match in matches.items()
        if (account := match.candidate(match.lms_id))
        for old_vpd, _, old_person_id in (account.idnumber.partition("-"),)
        if old_vpd in old_trusts
    }
    if not people:
        return {}
    rows = await connection.execute(
        _OLD_ROWS, {"vpd": [vpd for vpd, _ in people], "person": [key for _, key in people]}
    )
    return {
        people[row.vpd, row.person_id]: PendingHandover(
            row.key,
            row.closed_on,
            list(msgspec.convert(row.jobs, dict[str, JobAssignment]).values()),
            msgspec.convert(row.training, list[InheritedCopy]),
        )
        for row in rows
    }


_OLD_ROWS: Final = text(f"""
SELECT o.vpd, o.person_id, o.seen->>'idnumber' AS key, o.closed_on, o.jobs, {OLD_TRAINING} AS training
FROM unnest(CAST(:vpd AS text[]), CAST(:person AS text[])) AS t(vpd, person_id)
JOIN outbound.accounts o USING (vpd, person_id) WHERE o.seen IS NOT NULL
""")  # noqa: S608 - made of constants
