"""The size of each file that has many open dead letters."""

import sqlalchemy as sa
from alembic import op

revision = "console_0017"
down_revision = "console_0016"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "failing_files",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("file", sa.Text, primary_key=True),
        sa.Column("records", sa.BigInteger, nullable=False),
        sa.Column("failed", sa.BigInteger, nullable=False, comment="records that had failed when it was complete"),
        schema="console",
    )


def downgrade() -> None:
    op.drop_table("failing_files", schema="console")
