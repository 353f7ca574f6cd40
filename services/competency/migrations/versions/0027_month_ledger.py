"""Store open months, what they are counted from, and the ledger of decisions."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "competency_0027"
down_revision = "competency_0026"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    op.create_table(
        "open_months",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("day", sa.Date, primary_key=True),
        sa.Column("settings", JSONB),
        sa.Column("mappings", JSONB),
        sa.Column("is_planning", sa.Boolean, nullable=False, server_default=sa.false()),
        sa.Column(
            "is_cut_off", sa.Boolean, nullable=False, server_default=sa.false(), comment="later files need not wait"
        ),
        sa.Column("had_rule_doubt", sa.Boolean, nullable=False, server_default=sa.false()),
        sa.Column("waits", JSONB, nullable=False, server_default="[]"),
        sa.Column("waiting_since", sa.DateTime(timezone=True), comment="when it was first in doubt"),
        sa.Column("order", JSONB),
        sa.Column("snapshot", JSONB),
        schema=SCHEMA,
    )
    op.create_table(
        "month_people",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("day", sa.Date, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("posts", JSONB, nullable=False),
        sa.Column("training", JSONB, nullable=False, server_default="[]"),
        schema=SCHEMA,
    )
    op.create_table(
        "month_entries",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("day", sa.Date, primary_key=True),
        sa.Column("number", sa.Integer, primary_key=True, autoincrement=False),
        sa.Column("action", sa.Text, nullable=False),
        sa.Column("at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("who", sa.Text, nullable=False),
        sa.Column("why", sa.Text, nullable=False),
        sa.Column("valid", sa.Integer),
        sa.Column("required", sa.Integer),
        sa.Column("stored_at", sa.DateTime(timezone=True)),
        sa.Column("figures", sa.JSON),
        sa.Column("settings", sa.JSON),
        schema=SCHEMA,
    )
    op.create_table(
        "source_marks",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("revision", sa.BigInteger, nullable=False),
        sa.Column("content", JSONB, nullable=False),
        schema=SCHEMA,
    )
    op.create_table(
        "lms_checks",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("day", sa.Date, primary_key=True),
        sa.Column("number", sa.BigInteger, nullable=False),
        sa.Column("content", JSONB, nullable=False),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("open_months", schema=SCHEMA)
    op.drop_table("month_people", schema=SCHEMA)
    op.drop_table("month_entries", schema=SCHEMA)
    op.drop_table("source_marks", schema=SCHEMA)
    op.drop_table("lms_checks", schema=SCHEMA)
