"""Store how long the LMS counts the copies that ESR has ended."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "outbound_0047"
down_revision = "outbound_0046"
branch_labels = None
depends_on = None


def upgrade() -> None:
    column = sa.Column("left_over", JSONB, nullable=False, server_default="[]")
    op.add_column("training_history", column, schema="outbound")


def downgrade() -> None:
    op.drop_column("training_history", "left_over", schema="outbound")
