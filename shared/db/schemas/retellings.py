"""The first version of the table of pending republishes. Frozen: a change needs a new migration."""

import sqlalchemy as sa
from alembic import op


def create(schema: str) -> None:
    """Create the table for a service."""
    op.create_table(
        "retellings",
        sa.Column("vpd", sa.Text(), nullable=False),
        sa.Column("part", sa.Text(), nullable=False, comment="of the service's state"),
        sa.Column("after", sa.Text(), nullable=False, comment="where the next page begins"),
        sa.Column("asked_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("who", sa.Text(), nullable=False),
        sa.Column("why", sa.Text(), nullable=False),
        sa.PrimaryKeyConstraint("vpd", "part", name="retellings_pkey"),
        schema=schema,
    )


def drop(schema: str) -> None:
    """Drop the table."""
    op.drop_table("retellings", schema=schema)
