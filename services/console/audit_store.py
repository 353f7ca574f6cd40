"""Stores audit entries for API calls made to the console and to other services."""

from collections.abc import Sequence

import msgspec
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.schema import AUDIT_EVENTS
from services.console.search_hashes import hash_staff_number
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.audit import AuditEntry, append_outcome
from shared.messaging.message import Message


class AuditStore:
    """Adds entries to ``console.deeds``."""

    def __init__(self, work: UnitOfWorkFactory) -> None:
        self._work = work

    async def record(self, entry: AuditEntry) -> None:
        """Store an audit entry for a call to the console's API."""
        async with self._work.engine.begin() as connection:
            await insert_entry(connection, entry, service="")

    async def handle_messages(self, messages: Sequence[Message]) -> None:
        """Store audit entries from other services, ignoring redelivered messages."""
        async with self._work.engine.begin() as connection:
            for message in messages:
                entry = msgspec.json.decode(message.body, type=AuditEntry)
                await insert_entry(connection, entry, entry.service)


async def insert_entry(connection: AsyncConnection, entry: AuditEntry, service: str) -> None:
    """Store an entry, unless it is stored already. ``service`` is empty for the console itself."""
    subject = entry.subject
    if entry.person_ids:
        key = await store.get_or_create_staff_key(connection, entry.vpd)
        subject = " ".join(hash_staff_number(key, entry.vpd, person_id) for person_id in entry.person_ids)
    row = insert(AUDIT_EVENTS).values(
        vpd=entry.vpd,
        at=entry.at,
        who=entry.who,
        credential=entry.credential,
        deed=append_outcome(entry.action, entry.outcome),
        subject=subject,
        column="",
        why=entry.why,
        service=service,
        request_id=entry.request_id,
        entry_id=entry.id,
    )
    await connection.execute(row.on_conflict_do_nothing())
