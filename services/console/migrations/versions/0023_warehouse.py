"""Each trust's tables for a warehouse, and its feed."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "console_0023"
down_revision = "console_0022"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "table_sets",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("day", sa.Date, primary_key=True),
        sa.Column("version", sa.Text, nullable=False),
        sa.Column("made_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("file_no", sa.BigInteger, nullable=False, comment="ESR's newest file at that time"),
        sa.Column("doubts", JSONB, nullable=False, comment="what was not verified"),
        schema="console",
    )
    op.create_table(
        "table_rows",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("name", sa.Text, primary_key=True, comment="of the warehouse's table"),
        sa.Column("person_id", sa.Text, primary_key=True, comment="empty for tasks that are not about one person"),
        sa.Column("first_day", sa.Date, primary_key=True),
        sa.Column("stamp", sa.Text, nullable=False),
        sa.Column("content", sa.LargeBinary, comment="null: the person has none from then on"),
        schema="console",
    )
    op.create_table(
        "feed",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, primary_key=True, autoincrement=False),
        sa.Column("person_id", sa.Text, nullable=False),
        sa.Column("type", sa.Text, nullable=False),
        sa.Column("at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("data", JSONB, nullable=False),
        schema="console",
    )
    op.create_index("feed_by_person", "feed", ["vpd", "person_id", "number"], schema="console")
