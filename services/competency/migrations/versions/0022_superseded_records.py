"""The records sent to ESR that a full file need not show as they were confirmed."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0022"
down_revision = "competency_0021"
branch_labels = None
depends_on = None


def upgrade() -> None:
    columns = (sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "person_id", "reference"))
    op.create_table("superseded_records", *columns, schema="competency")


def downgrade() -> None:
    op.drop_table("superseded_records", schema="competency")
