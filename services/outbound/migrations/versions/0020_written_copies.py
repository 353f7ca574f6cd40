"""Track which copies of each achievement were written to the LMS, and which are still to be withdrawn."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "outbound_0020"
down_revision = "outbound_0019"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    for name, kind, default, comment in (
        ("written", postgresql.JSONB, "[]", "copies that the LMS accepted"),
        ("withdrawals", postgresql.JSONB, "[]", "retired copies still to withdraw"),
        ("ended", sa.Text, "", "superseded, withdrawn or reported; empty if live"),
    ):
        column = sa.Column(name, kind, nullable=False, server_default=default, comment=comment)
        op.add_column("deliveries", column, schema=SCHEMA)


def downgrade() -> None:
    for name in ("ended", "withdrawals", "written"):
        op.drop_column("deliveries", name, schema=SCHEMA)
