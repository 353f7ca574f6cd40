"""Mark the plans that later changes have outdated, and those that the console made to replace them."""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0051"
down_revision = "outbound_0050"
branch_labels = None
depends_on = None

_COLUMNS = ("is_outdated", "is_refresh")


def upgrade() -> None:
    for name in _COLUMNS:
        op.add_column("plans", sa.Column(name, sa.Boolean, nullable=False, server_default="false"), schema="outbound")


def downgrade() -> None:
    for name in _COLUMNS:
        op.drop_column("plans", name, schema="outbound")
