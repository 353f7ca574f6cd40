"""Each trust's choice of columns in its staff list."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "ingest_0017"
down_revision = "ingest_0016"
branch_labels = None
depends_on = None

SCHEMA = "ingest"


def upgrade() -> None:
    op.create_table(
        "column_choices",
        sa.Column("vpd", sa.Text(), nullable=False),
        sa.Column("choice", JSONB(), nullable=False, comment="the staff list's heading for each fact"),
        sa.PrimaryKeyConstraint("vpd", name="column_choices_pkey"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("column_choices", schema=SCHEMA)
