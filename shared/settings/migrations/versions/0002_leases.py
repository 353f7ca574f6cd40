"""Leases on the stored configuration, and trusts that were removed from it."""

import sqlalchemy as sa
from alembic import op

revision = "settings_0002"
down_revision = "settings_0001"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "leases",
        sa.Column("part", sa.Text, primary_key=True),
        sa.Column("revision", sa.BigInteger, primary_key=True, comment="0: the lease is on the part's faults"),
        sa.Column("expires_at", sa.DateTime(timezone=True), nullable=False),
        schema="settings",
    )
    op.create_table(
        "removals",
        sa.Column("part", sa.Text, primary_key=True),
        sa.Column("removed_at", sa.DateTime(timezone=True), nullable=False),
        schema="settings",
    )


def downgrade() -> None:
    op.drop_table("removals", schema="settings")
    op.drop_table("leases", schema="settings")
