"""Store whom the preview of a restriction showed as leaving the scope."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "people_0018"
down_revision = "people_0017"
branch_labels = None
depends_on = None

COLUMNS = {"shown": "digests of the last preview", "approved": "those that were approved, until the next review"}


def upgrade() -> None:
    for name, comment in COLUMNS.items():
        column = sa.Column(name, JSONB, nullable=False, server_default="[]", comment=comment)
        op.add_column("restrictions", column, schema="people")


def downgrade() -> None:
    for name in COLUMNS:
        op.drop_column("restrictions", name, schema="people")
