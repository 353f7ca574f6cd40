"""A completion remembers when ESR first failed to accept it. Until the next answer, the console has a case's age."""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0064"
down_revision = "outbound_0063"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "when ESR first failed to accept it, until ESR does"
    op.add_column(
        "completions", sa.Column("stopped_at", sa.DateTime(timezone=True), comment=comment), schema="outbound"
    )
