"""Let a requested read of the LMS wait for further links."""

import sqlalchemy as sa
from alembic import op

revision = "ingest_0027"
down_revision = "ingest_0026"
branch_labels = None
depends_on = None

SCHEMA = "ingest"


def upgrade() -> None:
    column = sa.Column("not_before", sa.DateTime(timezone=True), comment="until then, more requests may follow")
    op.add_column("lms_assignment_reads", column, schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("lms_assignment_reads", "not_before", schema=SCHEMA)
