"""Store the last published list of mapped certifications."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "competency_0032"
down_revision = "competency_0031"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    names = sa.Column("mapped", JSONB, nullable=False, server_default="[]", comment="the certifications last published")
    number = sa.Column("mapped_number", sa.BigInteger, nullable=False, server_default="0")
    for column in (names, number):
        op.add_column("mapping_state", column, schema=SCHEMA)


def downgrade() -> None:
    for name in ("mapped", "mapped_number"):
        op.drop_column("mapping_state", name, schema=SCHEMA)
