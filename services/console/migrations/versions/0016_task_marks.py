"""When each task was first seen, and which were set aside."""

import sqlalchemy as sa
from alembic import op

revision = "console_0016"
down_revision = "console_0015"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "task_marks",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("key", sa.Text, primary_key=True),
        sa.Column("found_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("ended_at", sa.DateTime(timezone=True)),
        sa.Column("number", sa.Integer, nullable=False),
        sa.Column("who", sa.Text, nullable=False, server_default=""),
        sa.Column("why", sa.Text, nullable=False, server_default=""),
        sa.Column("at", sa.DateTime(timezone=True), comment="when it was set aside"),
        schema="console",
    )


def downgrade() -> None:
    op.drop_table("task_marks", schema="console")
