"""Store the leaving dates that were known in good time."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "outbound_0049"
down_revision = "outbound_0048"
branch_labels = None
depends_on = None


def upgrade() -> None:
    column = sa.Column("notice", JSONB, comment="the leaving date that was known in good time")
    op.add_column("accounts", column, schema="outbound")


def downgrade() -> None:
    op.drop_column("accounts", "notice", schema="outbound")
