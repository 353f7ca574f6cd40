"""Store how many lines had failed when the files were read again."""

import sqlalchemy as sa
from alembic import op

revision = "ingest_0024"
down_revision = "ingest_0023"
branch_labels = None
depends_on = None

SCHEMA = "ingest"


def upgrade() -> None:
    op.add_column("rereadings", sa.Column("failed_lines", sa.BigInteger, comment="of the feed then"), schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("rereadings", "failed_lines", schema=SCHEMA)
