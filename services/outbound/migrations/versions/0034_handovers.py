"""Let the old trusts of a merger hand their accounts over."""

from typing import Any

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "outbound_0034"
down_revision = "outbound_0033"
branch_labels = None
depends_on = None

SCHEMA = "outbound"
COLUMNS: tuple[sa.Column[Any], ...] = (
    sa.Column("handover", postgresql.JSONB, comment="who has the account since a merger, and its state before"),
    sa.Column("inherited", postgresql.JSONB, comment="whose account it was before a merger, and its training"),
    sa.Column("kept_open_since", sa.Date, comment="its suspension waits for a merger"),
)


def upgrade() -> None:
    for column in COLUMNS:
        op.add_column("accounts", column, schema=SCHEMA)


def downgrade() -> None:
    for column in COLUMNS:
        op.drop_column("accounts", column.name, schema=SCHEMA)
