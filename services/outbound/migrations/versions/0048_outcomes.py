"""The four outcomes: each trust's figures, and the people for whom one does not hold."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "outbound_0048"
down_revision = "outbound_0047"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    op.create_table(
        "outcome_misses",
        *(sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "person_id", "outcome", "subject")),
        sa.Column("reason", sa.Text, nullable=False),
        sa.Column("cause", sa.Text, nullable=False),
        sa.Column("since", sa.DateTime(timezone=True), nullable=False),
        sa.Column("due", sa.Date, nullable=False),
        sa.Column("is_upcoming", sa.Boolean, nullable=False),
        schema=SCHEMA,
    )
    op.create_table(
        "outcome_checks",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("begun_on", sa.Date),
        sa.Column("judged_at", sa.DateTime(timezone=True)),
        sa.Column("figures", JSONB, nullable=False, server_default="[]"),
        sa.Column("memory", JSONB, nullable=False, server_default="{}"),
        sa.Column("assigned", JSONB, nullable=False, server_default="[]"),
        sa.Column("assigned_at", sa.DateTime(timezone=True)),
        sa.Column("has_news", sa.Boolean, nullable=False, server_default=sa.false()),
        sa.Column("rests_until", sa.DateTime(timezone=True)),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("outcome_checks", schema=SCHEMA)
    op.drop_table("outcome_misses", schema=SCHEMA)
