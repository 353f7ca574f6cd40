"""Store with each decision whether its training is held or rejected, or was never sent."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "competency_0042"
down_revision = "competency_0041"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    status = sa.Column("copy_status", JSONB, comment="what has stopped it from reaching the other side")
    op.add_column("decisions", status, schema=SCHEMA)
    status_revision = sa.Column("copy_status_revision", sa.BigInteger, nullable=False, server_default="0")
    op.add_column("decisions", status_revision, schema=SCHEMA)
    is_held = sa.text("decision -> 'provenance' -> 'copy_status' ->> 'hold' = 'held'")
    op.create_index("decisions_held", "decisions", ["vpd"], schema=SCHEMA, postgresql_where=is_held)


def downgrade() -> None:
    op.drop_index("decisions_held", schema=SCHEMA)
    op.drop_column("decisions", "copy_status", schema=SCHEMA)
    op.drop_column("decisions", "copy_status_revision", schema=SCHEMA)
