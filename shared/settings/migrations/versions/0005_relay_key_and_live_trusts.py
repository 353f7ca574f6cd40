"""The key with which the console vouches for a caller, and the trusts that went live by an approval."""

import sqlalchemy as sa
from alembic import op

revision = "settings_0005"
down_revision = "settings_0004"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table("relay_key", sa.Column("key", sa.Text, primary_key=True), schema="settings")
    op.execute("INSERT INTO settings.relay_key SELECT concat(gen_random_uuid(), gen_random_uuid())")
    op.create_table(
        "live_trusts",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("since", sa.DateTime(timezone=True), nullable=False),
        schema="settings",
    )


def downgrade() -> None:
    op.drop_table("live_trusts", schema="settings")
    op.drop_table("relay_key", schema="settings")
