"""Store the open questions that were last published for the LMS to show."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "competency_0045"
down_revision = "competency_0044"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "the open questions last published"
    column = sa.Column("questions", JSONB, nullable=False, server_default="[]", comment=comment)
    op.add_column("mapping_state", column, schema="competency")


def downgrade() -> None:
    op.drop_column("mapping_state", "questions", schema="competency")
