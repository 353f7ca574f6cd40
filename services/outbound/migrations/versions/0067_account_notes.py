"""Store what the daily read of the LMS says about single accounts."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "outbound_0067"
down_revision = "outbound_0066"
branch_labels = None
depends_on = None


def upgrade() -> None:
    blocked = sa.Column("blocked", JSONB, nullable=False, server_default="{}", comment="by the LMS's user ID")
    op.add_column("outcome_checks", blocked, schema="outbound")
    passes = sa.Column("unlinked_passes", JSONB, nullable=False, server_default="{}", comment="by the LMS's user ID")
    op.add_column("outcome_checks", passes, schema="outbound")
