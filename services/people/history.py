"""What ``people`` keeps in the audit trail: changes of the restriction, and decisions about people's records."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.audit.entry import Entry, Filing
from shared.audit.schema import AUDIT
from shared.audit.trail import in_history, record
from shared.common.credentials import describe_credential
from shared.config.people import PeopleSettings
from shared.contracts.lms.approvals import Verdict
from shared.contracts.staff.people import RestrictionChange


async def record_pair_decision(
    connection: AsyncConnection,
    vpd: str,
    decision: str,
    person_ids: Sequence[str],
    who: str,
    why: str,
    at: datetime,
    details: Mapping[str, Any],
) -> None:
    """Record whether records are the same person. ``person_ids`` leaves out one of another trust."""
    filing = Filing("records", " ".join(person_ids), decision, at, details)
    entry = Entry(vpd=vpd, who=who, action=f"duplicates: {decision}", why=why, person_ids=person_ids, filing=filing)
    await record(connection, entry)


async def record_restriction(
    connection: AsyncConnection, vpd: str, verdict: Verdict, who: str, why: str, at: datetime, settings: PeopleSettings
) -> None:
    """Record that a restriction was applied or rejected."""
    content = settings.model_dump(mode="json", exclude_defaults=True)
    filing = Filing("restriction", "", "restrict" if verdict == "approve" else verdict, at, content)
    action = f"approvals: {verdict}"
    await record(connection, Entry(vpd=vpd, who=who, action=action, subject="restriction", why=why, filing=filing))


async def list_restrictions(connection: AsyncConnection, vpd: str) -> list[RestrictionChange]:
    """Return the changes of a trust's restriction, oldest first."""
    rows = await connection.execute(select(AUDIT).where(in_history(vpd, "restriction")).order_by(AUDIT.c.id))
    return [
        RestrictionChange(
            at=row.decided_at,
            action=row.verb,
            subject="",
            who=row.who,
            why=row.why,
            **describe_credential(row.credential),
        )
        for row in rows
    ]
