"""The erased people whose accounts the bridge suspended, and may therefore reactivate."""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0035"
down_revision = "outbound_0034"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "erased_suspensions",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        schema="outbound",
    )


def downgrade() -> None:
    op.drop_table("erased_suspensions", schema="outbound")
