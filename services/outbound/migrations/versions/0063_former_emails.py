"""The column now also has the addresses that a person's own record has given up."""

from alembic import op

revision = "outbound_0063"
down_revision = "outbound_0062"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "from other records, or given up by its own, in lower case"
    op.alter_column("accounts", "borrowed_emails", new_column_name="former_emails", comment=comment, schema="outbound")
