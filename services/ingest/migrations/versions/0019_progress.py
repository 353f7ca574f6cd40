"""Store the last published marks, and the month end at which a backlog pauses."""

import sqlalchemy as sa
from alembic import op

revision = "ingest_0019"
down_revision = "ingest_0018"
branch_labels = None
depends_on = None

SCHEMA = "ingest"


def upgrade() -> None:
    op.create_table(
        "progress",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("digest", sa.Text, comment="of the marks that were published last"),
        sa.Column("cut_off", sa.Date, comment="the next month end for which competency records ESR's data"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("progress", schema=SCHEMA)
