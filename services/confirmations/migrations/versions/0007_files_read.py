"""When ingest last reported that it had read all of a trust's files."""

import sqlalchemy as sa
from alembic import op

revision = "confirmations_0007"
down_revision = "confirmations_0006"
branch_labels = None
depends_on = None

SCHEMA = "confirmations"


def upgrade() -> None:
    op.create_table(
        "files_read",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("at", sa.DateTime(timezone=True), nullable=False),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("files_read", schema=SCHEMA)
