"""Store the mappings that were last published for the LMS to show."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "competency_0036"
down_revision = "competency_0035"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    column = sa.Column("competences", JSONB, nullable=False, server_default="[]", comment="the mappings last published")
    op.add_column("mapping_state", column, schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("mapping_state", "competences", schema=SCHEMA)
