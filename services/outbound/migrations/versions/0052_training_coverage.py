"""Store what becomes of the training that the mappings do not carry."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "outbound_0052"
down_revision = "outbound_0051"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column(
        "training_history", sa.Column("coverage", JSONB, nullable=False, server_default="{}"), schema="outbound"
    )


def downgrade() -> None:
    op.drop_column("training_history", "coverage", schema="outbound")
