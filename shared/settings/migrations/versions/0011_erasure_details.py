"""Gives each service's erasure task the details by which typed text can mention the person."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "settings_0011"
down_revision = "settings_0010"
branch_labels = None
depends_on = None


def upgrade() -> None:
    column = sa.Column("details", JSONB, nullable=False, server_default="[]", comment="until the first pass is done")
    op.add_column("erasure_tasks", column, schema="settings")
