"""Store each month's compliance figures."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0016"
down_revision = "competency_0015"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    op.create_table(
        "month_ends",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("day", sa.Date, primary_key=True, comment="the last day of the month"),
        sa.Column("stored_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("figures", sa.JSON, nullable=False, comment="counts by organisation, staff group and subject"),
        sa.Column("settings", sa.JSON, nullable=False, comment="the requirements and report rules in force"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("month_ends", schema=SCHEMA)
