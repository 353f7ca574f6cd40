"""Sessions store the roles that earlier releases do not know, and a manager's organisations."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "console_0012"
down_revision = "console_0011"
branch_labels = None
depends_on = None

SCHEMA = "console"


def upgrade() -> None:
    column = sa.Column("grants", JSONB(), comment="all roles, and a manager's organisations, by trust")
    op.add_column("sessions", column, schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("sessions", "grants", schema=SCHEMA)
