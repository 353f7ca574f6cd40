"""The first version of the event sequencing tables. Frozen: a change needs a new migration."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import INT4MULTIRANGE


def create_told(schema: str) -> None:
    """Create the sequence counters of a service that publishes events derived from files."""
    op.create_table(
        "told",
        *_file_key_columns(),
        sa.Column(
            "shard", sa.Integer(), nullable=False, comment="counters of one file, so that replicas need not wait"
        ),
        sa.Column("file", sa.Text(), nullable=False, comment="its name, empty while only its number is known"),
        sa.Column("count", sa.Integer(), nullable=False),
        sa.Column("marked", sa.Integer(), comment="the count when everything was asked to be told again"),
        sa.Column(
            "again", sa.Integer(), nullable=False, server_default="0", comment="up to here, all was told again later"
        ),
        _timestamp_column("told_at"),
        sa.PrimaryKeyConstraint("vpd", "stream", "file_no", "shard", name="told_pkey"),
        schema=schema,
    )
    op.create_index("told_marked", "told", ["vpd"], schema=schema, postgresql_where=sa.text("marked IS NOT NULL"))


def create_gates(schema: str) -> None:
    """Create the table of open barriers."""
    op.create_table(
        "gates",
        sa.Column("vpd", sa.Text(), nullable=False),
        sa.Column("stream", sa.Text(), nullable=False),
        sa.Column(
            "upto", sa.BigInteger(), nullable=False, comment="newest file of the stream that is wholly accounted for"
        ),
        sa.PrimaryKeyConstraint("vpd", "stream", name="gates_pkey"),
        schema=schema,
    )


def create_heard(schema: str) -> None:
    """Create the tables that track files whose barriers are closed."""
    op.create_table(
        "waiting",
        *_file_key_columns(),
        sa.Column("previous", sa.BigInteger(), nullable=False, comment="the file before it, whose gate opens first"),
        _timestamp_column("heard_at"),
        sa.PrimaryKeyConstraint("vpd", "stream", "file_no", name="waiting_pkey"),
        schema=schema,
    )
    op.create_table(
        "heard",
        *_file_key_columns(),
        sa.Column("service", sa.Text(), nullable=False, comment="that told them"),
        sa.Column("shard", sa.Integer(), nullable=False),
        sa.Column("numbers", INT4MULTIRANGE(), nullable=False),
        sa.Column("told", sa.Integer(), nullable=False, comment="how many there are; 0 while that is not known"),
        _timestamp_column("heard_at"),
        sa.PrimaryKeyConstraint("vpd", "stream", "file_no", "service", "shard", name="heard_pkey"),
        schema=schema,
    )


def drop(schema: str, *tables: str) -> None:
    """Drop tables in the order given."""
    for table in tables:
        op.drop_table(table, schema=schema)


def _file_key_columns() -> tuple[sa.Column[str], sa.Column[str], sa.Column[int]]:
    return (
        sa.Column("vpd", sa.Text(), nullable=False),
        sa.Column("stream", sa.Text(), nullable=False),
        sa.Column("file_no", sa.BigInteger(), nullable=False),
    )


def _timestamp_column(name: str) -> sa.Column[object]:
    return sa.Column(name, sa.DateTime(timezone=True), nullable=False, server_default=sa.func.now())
