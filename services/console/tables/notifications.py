"""Notification tables: current issues, sent alerts, the delivery queue and failing recipients."""

from sqlalchemy import (
    BigInteger,
    Boolean,
    Column,
    Date,
    DateTime,
    Identity,
    Index,
    Integer,
    MetaData,
    Table,
    Text,
    false,
    text,
)
from sqlalchemy.dialects.postgresql import ARRAY, JSONB


def issues(metadata: MetaData) -> Table:
    """The issues that each service last reported."""
    return Table(
        "matters",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("service", Text, primary_key=True),
        Column("what", Text, primary_key=True),
        Column("code", Text, primary_key=True),
        Column("number", Integer, nullable=False),
        Column("found_at", DateTime(timezone=True), nullable=False),
    )


def notified(metadata: MetaData) -> Table:
    """The alerts that each channel has had for issues that are still open."""
    return Table(
        "told",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("place", Text, primary_key=True),
        Column("what", Text, primary_key=True),
        Column("code", Text, primary_key=True),
        Column("at", DateTime(timezone=True), nullable=False),
    )


def notifications(metadata: MetaData) -> Table:
    """The notifications and their delivery state."""
    return Table(
        "notices",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("id", BigInteger, Identity(always=True), primary_key=True),
        Column("place", Text, nullable=False),
        Column("kind", Text, nullable=False, comment="alert, over or summary"),
        Column("day", Date, comment="of a summary: a place has one a day"),
        Column("title", Text, nullable=False),
        Column("lines", JSONB, nullable=False),
        Column("made_at", DateTime(timezone=True), nullable=False),
        Column("next_at", DateTime(timezone=True), comment="when to try; null: nothing is left to do"),
        Column("attempts", Integer, nullable=False, server_default="0"),
        Column("code", Text, nullable=False, server_default="", comment="why it could not be sent"),
        Column("sent_at", DateTime(timezone=True)),
        Column(
            "finished",
            ARRAY(Text),
            nullable=False,
            server_default="{}",
            comment="keys of the recipients that need no further attempt",
        ),
        Column(
            "leased",
            Boolean,
            nullable=False,
            server_default=false(),
            comment="a replica is delivering it; next_at is when its lease ends",
        ),
        Index("notices_to_send", "next_at", postgresql_where=text("next_at IS NOT NULL")),
        Index("notices_summaries", "vpd", "place", "day", postgresql_where=text("day IS NOT NULL")),
    )


def failing_recipients(metadata: MetaData) -> Table:
    """Define the table of recipients whose last delivery failed."""
    return Table(
        "failing_recipients",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("recipient", Text, primary_key=True),
        Column("code", Text, nullable=False),
        Column("reason", Text, nullable=False),
        Column("since", DateTime(timezone=True), nullable=False),
    )
