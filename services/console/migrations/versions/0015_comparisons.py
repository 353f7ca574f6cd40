"""The nightly comparison of what the services share."""

import sqlalchemy as sa
from alembic import op

revision = "console_0015"
down_revision = "console_0014"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "comparisons",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("due_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("began_at", sa.DateTime(timezone=True), comment="on the database's clock, until there is a result"),
        sa.Column("retry_at", sa.DateTime(timezone=True), comment="on the database's clock"),
        sa.Column("suspects", sa.ARRAY(sa.BigInteger), nullable=False, server_default="{}"),
        sa.Column("resynced_at", sa.DateTime(timezone=True)),
        sa.Column("unrepaired", sa.Integer, nullable=False, server_default="0"),
        schema="console",
    )


def downgrade() -> None:
    op.drop_table("comparisons", schema="console")
