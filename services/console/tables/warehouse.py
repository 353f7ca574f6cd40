"""The tables behind a trust's warehouse tables and its feed."""

from sqlalchemy import BigInteger, Column, Date, DateTime, Index, LargeBinary, MetaData, Table, Text
from sqlalchemy.dialects.postgresql import JSONB


def table_sets(metadata: MetaData) -> Table:
    """Define the table of the nights whose tables are kept."""
    return Table(
        "table_sets",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("day", Date, primary_key=True),
        Column("version", Text, nullable=False),
        Column("made_at", DateTime(timezone=True), nullable=False),
        Column("file_no", BigInteger, nullable=False, comment="ESR's newest file at that time"),
        Column("doubts", JSONB, nullable=False, comment="what was not verified"),
    )


def table_rows(metadata: MetaData) -> Table:
    """Define the table of each person's rows, stored once for all the days on which they were the same."""
    return Table(
        "table_rows",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("name", Text, primary_key=True, comment="of the warehouse's table"),
        Column("person_id", Text, primary_key=True, comment="empty for tasks that are not about one person"),
        Column("first_day", Date, primary_key=True),
        Column("stamp", Text, nullable=False),
        Column("content", LargeBinary, comment="null: the person has none from then on"),
    )


def feed(metadata: MetaData) -> Table:
    """Define the table of the feed's events."""
    return Table(
        "feed",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("number", BigInteger, primary_key=True, autoincrement=False),
        Column("person_id", Text, nullable=False),
        Column("type", Text, nullable=False),
        Column("at", DateTime(timezone=True), nullable=False),
        Column("data", JSONB, nullable=False),
        Index("feed_by_person", "vpd", "person_id", "number"),
    )
