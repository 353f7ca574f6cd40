"""The audit stores display names, and the entries that other services send."""

import sqlalchemy as sa
from alembic import op

revision = "console_0011"
down_revision = "console_0010"
branch_labels = None
depends_on = None

SCHEMA = "console"
COLUMNS = (("actions", "display_name"), ("deeds", "display_name"), ("deeds", "service"), ("deeds", "request_id"))


def upgrade() -> None:
    for table, column in COLUMNS:
        op.add_column(table, sa.Column(column, sa.Text(), nullable=False, server_default=""), schema=SCHEMA)
    op.add_column("deeds", sa.Column("entry_id", sa.Text()), schema=SCHEMA)
    op.create_index("deeds_by_entry", "deeds", ["vpd", "entry_id"], unique=True, schema=SCHEMA)
    op.create_index("deeds_by_request", "deeds", ["vpd", "request_id"], schema=SCHEMA)


def downgrade() -> None:
    op.drop_index("deeds_by_request", "deeds", schema=SCHEMA)
    op.drop_index("deeds_by_entry", "deeds", schema=SCHEMA)
    for table, column in (*COLUMNS, ("deeds", "entry_id")):
        op.drop_column(table, column, schema=SCHEMA)
