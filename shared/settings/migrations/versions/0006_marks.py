"""How far each service's work is complete, by trust and direction."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "settings_0006"
down_revision = "settings_0005"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "marks",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("service", sa.Text, primary_key=True),
        sa.Column("direction", sa.Text, primary_key=True),
        sa.Column("checked_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("complete_up_to", sa.DateTime(timezone=True)),
        sa.Column("failing_since", sa.DateTime(timezone=True)),
        sa.Column("causes", JSONB, nullable=False),
        sa.Column("expires_at", sa.DateTime(timezone=True), comment="on the database's clock; none in a folder"),
        schema="settings",
    )


def downgrade() -> None:
    op.drop_table("marks", schema="settings")
