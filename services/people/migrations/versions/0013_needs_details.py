"""Mark people who have moved into scope after their details were removed."""

import sqlalchemy as sa
from alembic import op

revision = "people_0013"
down_revision = "people_0012"
branch_labels = None
depends_on = None

SCHEMA = "people"


def upgrade() -> None:
    column = sa.Column(
        "needs_details", sa.Boolean, nullable=False, server_default=sa.text("false"), comment="minimised, but in scope"
    )
    op.add_column("people", column, schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("people", "needs_details", schema=SCHEMA)
