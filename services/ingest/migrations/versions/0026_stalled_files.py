"""Note the files whose records must be sent singly."""

import sqlalchemy as sa
from alembic import op

revision = "ingest_0026"
down_revision = "ingest_0025"
branch_labels = None
depends_on = None

SCHEMA = "ingest"


def upgrade() -> None:
    comment = "a message was lost, so its records travel singly"
    column = sa.Column("has_stalled", sa.Boolean, nullable=False, server_default=sa.text("false"), comment=comment)
    op.add_column("files", column, schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("files", "has_stalled", schema=SCHEMA)
