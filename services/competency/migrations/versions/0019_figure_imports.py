"""Store the monthly compliance figures that a trust imports."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "competency_0019"
down_revision = "competency_0018"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    op.create_table(
        "figure_imports",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, primary_key=True, autoincrement=False),
        sa.Column("at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("who", sa.Text, nullable=False),
        sa.Column("why", sa.Text, nullable=False),
        sa.Column("months", JSONB, nullable=False, comment="all imported months after this import"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("figure_imports", schema=SCHEMA)
