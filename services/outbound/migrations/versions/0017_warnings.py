"""The column that makes a completion unsendable, and warnings about an account's values."""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0017"
down_revision = "outbound_0016"
branch_labels = None
depends_on = None


def upgrade() -> None:
    column = sa.Column("fault_column", sa.Text, nullable=False, server_default="", comment="that makes it unsendable")
    warnings = sa.Column(
        "warnings", sa.Text, nullable=False, server_default="", comment="codes of substituted values, blank-separated"
    )
    op.add_column("completions", column, schema="outbound")
    op.add_column("accounts", warnings, schema="outbound")
    # This release can send most of what the last one could not.
    op.execute("UPDATE outbound.completions SET look_on = '0001-01-01' WHERE state = 'unsendable'")
    op.execute(
        "UPDATE outbound.accounts SET dirty = true "
        "WHERE refused IN ('username-invalid', 'email-invalid', 'name-blank', 'name-invalid', 'value-too-long')"
    )


def downgrade() -> None:
    op.drop_column("accounts", "warnings", schema="outbound")
    op.drop_column("completions", "fault_column", schema="outbound")
