"""Store what matching needs to explain and change a link."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "outbound_0027"
down_revision = "outbound_0026"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    op.add_column(
        "matches",
        sa.Column("next_lms_id", sa.Text, nullable=False, server_default="", comment="to link after an unlink"),
        schema=SCHEMA,
    )
    op.add_column(
        "matches",
        sa.Column("evidence", postgresql.JSONB, nullable=False, server_default="{}", comment="by candidate"),
        schema=SCHEMA,
    )
    op.create_table(
        "unmatched_accounts",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("lms_id", sa.Text, primary_key=True),
        sa.Column("account", postgresql.JSONB, nullable=False, comment="as last listed, without profile fields"),
        sa.Column("person_id", sa.Text, nullable=False, comment="a leaver whose account it may be, or empty"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("unmatched_accounts", schema=SCHEMA)
    op.drop_column("matches", "evidence", schema=SCHEMA)
    op.drop_column("matches", "next_lms_id", schema=SCHEMA)
