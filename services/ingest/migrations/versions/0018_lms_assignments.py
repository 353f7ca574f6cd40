"""The LMS's assignments as last published, and the progress of reading them."""

import sqlalchemy as sa
from alembic import op

revision = "ingest_0018"
down_revision = "ingest_0017"
branch_labels = None
depends_on = None

SCHEMA = "ingest"


def upgrade() -> None:
    op.create_table(
        "lms_assignments",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("user_id", sa.BigInteger, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, nullable=False),
        sa.Column("content", sa.JSON, nullable=False),
        schema=SCHEMA,
    )
    op.create_table(
        "lms_assignment_reads",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, nullable=False),
        sa.Column("read_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("last_user_id", sa.BigInteger, comment="how far the read has got; null once it is complete"),
        sa.Column("since", sa.DateTime(timezone=True), comment="when the previous complete read began"),
        sa.Column("is_requested", sa.Boolean, nullable=False, comment="read again without waiting for the next day"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("lms_assignments", schema=SCHEMA)
    op.drop_table("lms_assignment_reads", schema=SCHEMA)
