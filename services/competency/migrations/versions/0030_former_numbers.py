"""Store the employee numbers that people no longer have."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0030"
down_revision = "competency_0029"
branch_labels = None
depends_on = None


def upgrade() -> None:
    keys = [sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "digest", "person_id", "erased_as")]
    op.create_table("former_numbers", *keys, schema="competency")


def downgrade() -> None:
    op.drop_table("former_numbers", schema="competency")
