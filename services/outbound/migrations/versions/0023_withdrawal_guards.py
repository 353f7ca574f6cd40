"""Store the approval of withdrawals, the completions that an account's training waits for, and uncleared values."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "outbound_0023"
down_revision = "outbound_0022"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    for table in ("deliveries", "completions"):
        comment = "the revision whose withdrawal passed the guard"
        column = sa.Column("approved_revision", sa.BigInteger, nullable=False, server_default="-1", comment=comment)
        op.add_column(table, column, schema=SCHEMA)
    for name, kind, comment in (
        ("training_read_for", sa.Text, "the LMS ID of the account whose training was read"),
        ("awaited", postgresql.JSONB, "its own completions, which competency must know first"),
        ("awaited_until", sa.DateTime(timezone=True), "when its deliveries stop waiting for them"),
    ):
        op.add_column("accounts", sa.Column(name, kind, comment=comment), schema=SCHEMA)
    comment = "values that ESR cleared and the LMS still has"
    uncleared = sa.Column("uncleared", postgresql.JSONB, nullable=False, server_default="{}", comment=comment)
    op.add_column("accounts", uncleared, schema=SCHEMA)


def downgrade() -> None:
    for table in ("deliveries", "completions"):
        op.drop_column(table, "approved_revision", schema=SCHEMA)
    for name in ("uncleared", "awaited_until", "awaited", "training_read_for"):
        op.drop_column("accounts", name, schema=SCHEMA)
