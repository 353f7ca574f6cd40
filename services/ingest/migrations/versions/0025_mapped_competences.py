"""Store the mappings that the LMS is to show."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "ingest_0025"
down_revision = "ingest_0024"
branch_labels = None
depends_on = None

SCHEMA = "ingest"


def upgrade() -> None:
    op.add_column("totara_reads", sa.Column("competences", JSONB, comment="the mappings to show"), schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("totara_reads", "competences", schema=SCHEMA)
