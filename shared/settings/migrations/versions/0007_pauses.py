"""Trusts that are in the settings but not served, because they are moving or being restored."""

import sqlalchemy as sa
from alembic import op

revision = "settings_0007"
down_revision = "settings_0006"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "pauses",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("reason", sa.Text, nullable=False),
        sa.Column("is_importing", sa.Boolean, nullable=False),
        sa.Column("since", sa.DateTime(timezone=True)),
        sa.Column("replaced_at", sa.DateTime(timezone=True)),
        schema="settings",
    )


def downgrade() -> None:
    op.drop_table("pauses", schema="settings")
