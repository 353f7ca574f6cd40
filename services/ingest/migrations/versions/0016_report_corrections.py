"""What tells a corrected completion in a report from a retake, and the finding that stops a report from being read."""

import sqlalchemy as sa
from alembic import op

revision = "ingest_0016"
down_revision = "ingest_0015"
branch_labels = None
depends_on = None

SCHEMA = "ingest"


def upgrade() -> None:
    for name, kind, default, comment in (
        ("criterion", sa.BigInteger(), "0", "epoch seconds at which its criteria were met; 0 if unknown"),
        ("read_at", sa.BigInteger(), "0", "epoch seconds at which it was read; 0 if its time was not verified"),
        ("is_replaced", sa.Boolean(), "false", "whether its time has since been corrected"),
    ):
        column = sa.Column(name, kind, nullable=False, server_default=default, comment=comment)
        op.add_column("moodle_completions", column, schema=SCHEMA)
    op.create_table(
        "feed_findings",
        sa.Column("vpd", sa.Text(), nullable=False),
        sa.Column("feed", sa.Text(), nullable=False),
        sa.Column("code", sa.Text(), nullable=False),
        sa.Column("sentence", sa.Text(), nullable=False),
        sa.PrimaryKeyConstraint("vpd", "feed", name="feed_findings_pkey"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("feed_findings", schema=SCHEMA)
    for name in ("is_replaced", "read_at", "criterion"):
        op.drop_column("moodle_completions", name, schema=SCHEMA)
