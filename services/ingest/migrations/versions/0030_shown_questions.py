"""Store the open questions that the LMS is to show."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "ingest_0030"
down_revision = "ingest_0029"
branch_labels = None
depends_on = None


def upgrade() -> None:
    column = sa.Column("questions", JSONB, nullable=False, server_default="[]", comment="the open questions to show")
    op.add_column("totara_reads", column, schema="ingest")
