"""Share training between the records of one person."""

from typing import Any

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "competency_0014"
down_revision = "competency_0013"
branch_labels = None
depends_on = None

SCHEMA = "competency"
COLUMNS: tuple[sa.Column[Any], ...] = (
    sa.Column("links", postgresql.JSONB, comment="the person's other records; null if there are none"),
    sa.Column("shared_with", postgresql.ARRAY(sa.Text), comment="keys of the records that hold its training"),
)


def upgrade() -> None:
    for column in COLUMNS:
        op.add_column("people", column, schema=SCHEMA)
    op.create_table(
        "shared_updates",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, sa.Identity(always=True), primary_key=True),
        sa.Column("person_id", sa.Text, nullable=False),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("shared_updates", schema=SCHEMA)
    for column in COLUMNS:
        op.drop_column("people", column.name, schema=SCHEMA)
