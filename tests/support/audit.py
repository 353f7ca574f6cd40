"""Reads and writes the audit trail directly."""

from sqlalchemy import select

from shared.audit.entry import Entry
from shared.audit.schema import AUDIT
from shared.audit.trail import record

DECISIONS = """(SELECT key AS subject, verb AS decision, who, why, details FROM settings.audit
    WHERE history = 'decisions' ORDER BY id) decisions"""
"""The history of ``outbound``, for the FROM clause of a query."""


async def add_entry(engine, vpd, who, action, **fields):
    async with engine.begin() as connection:
        await record(connection, Entry(vpd=vpd, who=who, action=action, **fields))


async def read_entries(engine):
    """Return every trust's entries, oldest first."""
    async with engine.connect() as connection:
        return (await connection.execute(select(AUDIT).order_by(AUDIT.c.id))).all()
