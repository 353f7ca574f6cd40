"""Store the LMS's own completions, and the copies that corrections have retired."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "outbound_0019"
down_revision = "outbound_0018"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    op.add_column(
        "deliveries",
        sa.Column(
            "retired",
            postgresql.JSONB,
            nullable=False,
            server_default="[]",
            comment="copies that must not be in the LMS",
        ),
        schema=SCHEMA,
    )
    op.create_table(
        "training_history",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("revision", sa.BigInteger, nullable=False),
        sa.Column("completions", postgresql.JSONB, nullable=False, comment="the LMS's own completions"),
        sa.Column(
            "removed", postgresql.JSONB, nullable=False, comment="own completions that the LMS removed or re-dated"
        ),
        sa.Column("conflicts", postgresql.JSONB, nullable=False),
        sa.Index("training_history_conflicts", "vpd", "person_id", postgresql_where=sa.text("conflicts <> '[]'")),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("training_history", schema=SCHEMA)
    op.drop_column("deliveries", "retired", schema=SCHEMA)
