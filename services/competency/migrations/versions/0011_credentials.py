"""Audit tables record the credential beside the actor's name. It is empty in older rows."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0011"
down_revision = "competency_0010"
branch_labels = None
depends_on = None

SCHEMA = "competency"
TABLES = ("mapping_actions", "night_runs")


def upgrade() -> None:
    for table in TABLES:
        op.add_column(table, sa.Column("credential", sa.Text(), nullable=False, server_default=""), schema=SCHEMA)


def downgrade() -> None:
    for table in TABLES:
        op.drop_column(table, "credential", schema=SCHEMA)
