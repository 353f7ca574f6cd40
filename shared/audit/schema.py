"""The tables of the audit trail. They are in the schema that all services share, with row-level security."""

from typing import Final

from sqlalchemy import (
    BigInteger,
    Column,
    DateTime,
    Dialect,
    Identity,
    Index,
    LargeBinary,
    MetaData,
    Table,
    Text,
    TypeDecorator,
    Uuid,
    text,
)
from sqlalchemy.dialects.postgresql import ARRAY, JSONB

METADATA: Final = MetaData(schema="settings")


class _Hash(TypeDecorator[str]):
    """A hash of 32 hex digits. As a UUID it takes less than half the space, and a download has one for each person."""

    impl = Uuid(as_uuid=False)
    cache_ok = True

    def process_result_value(self, value: str | None, dialect: Dialect) -> str | None:
        return value and value.replace("-", "")


AUDIT: Final = Table(
    "audit",
    METADATA,
    Column("vpd", Text, primary_key=True, comment="empty: about no trust"),
    Column("id", BigInteger, Identity(always=True), primary_key=True),
    Column("at", DateTime(timezone=True), nullable=False),
    Column("who", Text, nullable=False),
    Column("display_name", Text, nullable=False, server_default=""),
    Column("credential", Text, nullable=False, server_default=""),
    Column("action", Text, nullable=False),
    Column("outcome", Text, nullable=False, server_default="done"),
    Column("subject", Text, nullable=False, server_default=""),
    Column("why", Text, nullable=False, server_default=""),
    Column("people", ARRAY(_Hash()), nullable=False, server_default="{}", comment="keyed hashes"),
    Column("columns", ARRAY(Text), nullable=False, server_default="{}", comment="names, never values"),
    Column("before", JSONB, nullable=False, server_default="{}"),
    Column("after", JSONB, nullable=False, server_default="{}"),
    Column("history", Text, nullable=False, server_default=""),
    Column("key", Text, nullable=False, server_default=""),
    Column("verb", Text, nullable=False, server_default=""),
    Column("decided_at", DateTime(timezone=True)),
    Column("details", JSONB, nullable=False, server_default="{}"),
    Index("audit_by_time", "vpd", "at", "id"),
    Index("audit_by_who", "vpd", "who", "at", "id"),
    Index("audit_by_subject", "vpd", "subject", "id"),
    Index("audit_by_history", "vpd", "history", "key", "id"),
    Index("audit_cancelled_links", "vpd", postgresql_where=text("verb = 'cancel'")),
)
"""Who saw or did what; see ``shared.audit.entry``. The database keeps it append-only."""

HISTORY_COLUMNS: Final = tuple(column for column in AUDIT.c if column.name != "people")
"""A history has no use for the hashes, of which an entry may have thousands."""

STAFF_KEYS: Final = Table(
    "staff_keys",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("key", LargeBinary, nullable=False),
)
"""Each trust's key for the hashes of its people; see ``shared.audit.hashes``."""
