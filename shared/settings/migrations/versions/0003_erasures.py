"""The register of erased people, and the work that each service still has to do for them."""

import sqlalchemy as sa
from alembic import op

revision = "settings_0003"
down_revision = "settings_0002"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "erased_people",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("erased_on", sa.Date, nullable=False),
        sa.Column("file_no", sa.BigInteger, nullable=False, comment="the newest file that had data about the person"),
        schema="settings",
    )
    op.create_index("erased_people_folded", "erased_people", ["vpd", sa.text("lower(person_id)")], schema="settings")
    op.create_table(
        "erasure_tasks",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("service", sa.Text, primary_key=True),
        sa.Column("repeat_at", sa.DateTime(timezone=True), comment="null until the first pass is done"),
        schema="settings",
    )


def downgrade() -> None:
    op.drop_table("erasure_tasks", schema="settings")
    op.drop_table("erased_people", schema="settings")
