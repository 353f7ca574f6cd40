"""Store the part of the LMS's catalogue that cannot be mapped."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "ingest_0023"
down_revision = "ingest_0022"
branch_labels = None
depends_on = None

SCHEMA = "ingest"


def upgrade() -> None:
    column = sa.Column("unmappable", JSONB, nullable=False, server_default="[]", comment="the rest of the last list")
    op.add_column("totara_reads", column, schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("totara_reads", "unmappable", schema=SCHEMA)
