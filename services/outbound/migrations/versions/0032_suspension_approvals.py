"""Store the suspensions that were approved in advance."""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0032"
down_revision = "outbound_0031"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    op.create_table(
        "suspension_approvals",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column(
            "last_day", sa.Text, nullable=False, comment="the termination date that was approved; empty if ESR has none"
        ),
        sa.Column("day", sa.Date, nullable=False, comment="the day of the suspension, as forecast then"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("suspension_approvals", schema=SCHEMA)
