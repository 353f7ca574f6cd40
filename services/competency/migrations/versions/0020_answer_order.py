"""Store the number of each answered item's file, because names need not sort in the order sent."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0020"
down_revision = "competency_0019"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    op.add_column("answers", sa.Column("file_number", sa.Integer, nullable=False, server_default="0"), schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("answers", "file_number", schema=SCHEMA)
