"""Store the rows behind each count of a month."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0046"
down_revision = "competency_0045"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "month_rows",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("day", sa.Date, primary_key=True),
        sa.Column("stamp", sa.Text, primary_key=True, comment="of the count, as in its figures"),
        sa.Column("name", sa.Text, primary_key=True, comment="of the warehouse's table"),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("content", sa.LargeBinary, nullable=False),
        schema="competency",
    )


def downgrade() -> None:
    op.drop_table("month_rows", schema="competency")
