"""Store which certifications are mapped."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "ingest_0020"
down_revision = "ingest_0019"
branch_labels = None
depends_on = None

SCHEMA = "ingest"


def upgrade() -> None:
    names = sa.Column("mapped", JSONB, nullable=False, server_default="[]", comment="the certifications to renew")
    number = sa.Column("mapped_number", sa.BigInteger, nullable=False, server_default="0")
    for column in (names, number):
        op.add_column("totara_reads", column, schema=SCHEMA)


def downgrade() -> None:
    for name in ("mapped", "mapped_number"):
        op.drop_column("totara_reads", name, schema=SCHEMA)
