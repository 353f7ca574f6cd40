"""Store the comparison of the LMS's catalogue, and what becomes of each person's unmapped training."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "competency_0034"
down_revision = "competency_0033"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    for column in (
        sa.Column("unmappable", JSONB, comment="recent work in the LMS that no mapping can name"),
        sa.Column("unmappable_read", sa.BigInteger, nullable=False, server_default="0"),
        sa.Column("coverage", JSONB, comment="what becomes of the training that the mappings do not carry"),
    ):
        op.add_column("people", column, schema=SCHEMA)
    op.add_column("listings", sa.Column("unmappable", JSONB, nullable=False, server_default="[]"), schema=SCHEMA)
    op.create_table(
        "catalogue_checks",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("inputs", sa.Text, nullable=False, comment="identifies what it was made from"),
        sa.Column("follows", sa.Text, nullable=False, comment="nothing, days or files: what else makes it due"),
        sa.Column("memory", JSONB, nullable=False),
        sa.Column("unsettled", JSONB, nullable=False),
        schema=SCHEMA,
    )
    # Holdings now keep each day of training that never expires, because a required period counts from the latest.
    op.execute(
        "INSERT INTO competency.upgrade_queue (vpd, person_id) SELECT DISTINCT vpd, person_id "
        "FROM competency.holdings WHERE expires_on IS NULL ON CONFLICT DO NOTHING"
    )


def downgrade() -> None:
    op.drop_table("catalogue_checks", schema=SCHEMA)
    op.drop_column("listings", "unmappable", schema=SCHEMA)
    for name in ("unmappable", "unmappable_read", "coverage"):
        op.drop_column("people", name, schema=SCHEMA)
