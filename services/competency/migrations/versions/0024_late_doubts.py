"""An index of the completions that were doubted after they had been published."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0024"
down_revision = "competency_0023"
branch_labels = None
depends_on = None


def upgrade() -> None:
    condition = sa.text("decision -> 'provenance' ->> 'is_doubted_late' = 'true'")
    op.create_index("decisions_doubted_late", "decisions", ["vpd"], schema="competency", postgresql_where=condition)


def downgrade() -> None:
    op.drop_index("decisions_doubted_late", schema="competency")
