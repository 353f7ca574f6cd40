"""When and how a person's record ended, from which a retention period is counted if ESR gives no last day."""

import sqlalchemy as sa
from alembic import op

revision = "people_0012"
down_revision = "people_0011"
branch_labels = None
depends_on = None


def upgrade() -> None:
    # Existing rows get today through the default, which needs no rewrite of the table.
    ended_on = sa.Column("ended_on", sa.Date, server_default=sa.text("CURRENT_DATE"), comment="when it became inactive")
    op.add_column("people", ended_on, schema="people")
    op.alter_column("people", "ended_on", server_default=None, schema="people")
    op.add_column("people", sa.Column("ended_as", sa.Text, comment="its state before that"), schema="people")


def downgrade() -> None:
    op.drop_column("people", "ended_as", schema="people")
    op.drop_column("people", "ended_on", schema="people")
