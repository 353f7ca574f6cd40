"""The tables of the needs-attention list."""

from sqlalchemy import BigInteger, Column, Date, DateTime, Integer, MetaData, Table, Text


def acknowledgements(metadata: MetaData) -> Table:
    """Define the table of issues that operators have acknowledged."""
    return Table(
        "acknowledgements",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("what", Text, primary_key=True),
        Column("code", Text, primary_key=True),
        Column("number", Integer, nullable=False, comment="how many are covered"),
        Column("latest", DateTime(timezone=True), comment="when the newest of them arose, if that is known"),
        Column("who", Text, nullable=False),
        Column("why", Text, nullable=False),
        Column("at", DateTime(timezone=True), nullable=False),
    )


def night_issues(metadata: MetaData) -> Table:
    """Define the table of issues seen each night."""
    return Table(
        "night_issues",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("day", Date, primary_key=True, comment="on which the night ended"),
        Column("what", Text, primary_key=True),
        Column("code", Text, primary_key=True),
        Column("number", Integer, nullable=False, comment="the most there were at once"),
    )


def task_marks(metadata: MetaData) -> Table:
    """Define the table of when each task was first seen, and whether it was set aside. A row ends with its task."""
    return Table(
        "task_marks",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("key", Text, primary_key=True),
        Column("found_at", DateTime(timezone=True), nullable=False),
        Column("ended_at", DateTime(timezone=True)),
        Column("number", Integer, nullable=False),
        Column("who", Text, nullable=False, server_default=""),
        Column("why", Text, nullable=False, server_default=""),
        Column("at", DateTime(timezone=True), comment="when it was set aside"),
    )


def failing_files(metadata: MetaData) -> Table:
    """Define the table of the size of each file that has had many open dead letters."""
    return Table(
        "failing_files",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("file", Text, primary_key=True),
        Column("records", BigInteger, nullable=False),
        Column("failed", BigInteger, nullable=False, comment="records that had failed when it was complete"),
    )
