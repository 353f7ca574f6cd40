"""Trusts' answers to how long leavers are kept."""

import sqlalchemy as sa
from alembic import op

revision = "settings_0009"
down_revision = "settings_0008"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "leaver_periods", sa.Column("vpd", sa.Text, primary_key=True), sa.Column("days", sa.Integer), schema="settings"
    )
