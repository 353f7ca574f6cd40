"""The LMS's assignments, and the reads that found them."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0025"
down_revision = "competency_0024"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    op.create_table(
        "lms_assignments",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("user_id", sa.BigInteger, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, primary_key=True),
        sa.Column("content", sa.JSON, nullable=False),
        schema=SCHEMA,
    )
    op.create_table(
        "lms_assignment_reads",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, primary_key=True),
        sa.Column("read_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("checksum", sa.BigInteger, nullable=False),
        sa.Column("has_arrived", sa.Boolean, nullable=False, server_default="false"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("lms_assignments", schema=SCHEMA)
    op.drop_table("lms_assignment_reads", schema=SCHEMA)
