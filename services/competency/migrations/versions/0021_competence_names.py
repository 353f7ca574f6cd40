"""Store every name that ESR has given a competence."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0021"
down_revision = "competency_0020"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    op.create_table(
        "competence_names",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("competence_id", sa.Text, primary_key=True),
        sa.Column("name", sa.Text, primary_key=True),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("competence_names", schema=SCHEMA)
