"""Recalls, their records, and the revision of a decision that a recall's approval covers."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "competency_0023"
down_revision = "competency_0022"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    op.create_table(
        "recalls",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, primary_key=True, autoincrement=False),
        sa.Column("selection", JSONB, nullable=False),
        sa.Column("who", sa.Text, nullable=False),
        sa.Column("why", sa.Text, nullable=False),
        sa.Column("at", sa.DateTime(timezone=True), nullable=False),
        schema=SCHEMA,
    )
    op.create_table(
        "recalled_records",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, primary_key=True),
        sa.Column("position", sa.Integer, primary_key=True),
        sa.Column("record", JSONB, nullable=False),
        sa.Column("state", sa.Text, nullable=False, comment="waiting, approved, rejected or undone"),
        sa.Column("is_due", sa.Boolean, nullable=False, server_default=sa.false(), comment="not derived since"),
        schema=SCHEMA,
    )
    op.create_index("recalled_records_by_state", "recalled_records", ["vpd", "state", "number"], schema=SCHEMA)
    column = sa.Column("approved_revision", sa.BigInteger, comment="the revision that a recall or its undo caused")
    op.add_column("decisions", column, schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("decisions", "approved_revision", schema=SCHEMA)
    op.drop_table("recalled_records", schema=SCHEMA)
    op.drop_table("recalls", schema=SCHEMA)
