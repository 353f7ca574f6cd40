"""Store what acceptance and reviews need, and queue everyone so that their decisions gain provenance."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0012"
down_revision = "competency_0011"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    for column in (
        sa.Column("projected_hire_date", sa.Text, nullable=False, server_default="", comment="of an applicant"),
        sa.Column(
            "file_no", sa.BigInteger, nullable=False, server_default="0", comment="newest ESR file behind the state"
        ),
        sa.Column("history_revision", sa.BigInteger, nullable=False, server_default="0"),
        sa.Column("review_on", sa.Date, comment="business day on which a decision may change by itself"),
    ):
        op.add_column("people", column, schema=SCHEMA)
    op.execute("INSERT INTO competency.again SELECT vpd, person_id FROM competency.people ON CONFLICT DO NOTHING")


def downgrade() -> None:
    for name in ("review_on", "history_revision", "file_no", "projected_hire_date"):
        op.drop_column("people", name, schema=SCHEMA)
