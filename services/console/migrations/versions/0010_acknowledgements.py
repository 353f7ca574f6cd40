"""Acknowledged issues, and a table of each night's issues that earlier releases do not read."""

import sqlalchemy as sa
from alembic import op

revision = "console_0010"
down_revision = "console_0009"
branch_labels = None
depends_on = None

SCHEMA = "console"


def upgrade() -> None:
    op.create_table(
        "acknowledgements",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("what", sa.Text, primary_key=True),
        sa.Column("code", sa.Text, primary_key=True),
        sa.Column("number", sa.Integer, nullable=False, comment="how many are covered"),
        sa.Column("latest", sa.DateTime(timezone=True), comment="when the newest of them arose, if that is known"),
        sa.Column("who", sa.Text, nullable=False),
        sa.Column("why", sa.Text, nullable=False),
        sa.Column("at", sa.DateTime(timezone=True), nullable=False),
        schema=SCHEMA,
    )
    op.create_table(
        "night_issues",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("day", sa.Date, primary_key=True, comment="on which the night ended"),
        sa.Column("what", sa.Text, primary_key=True),
        sa.Column("code", sa.Text, primary_key=True),
        sa.Column("number", sa.Integer, nullable=False, comment="the most there were at once"),
        schema=SCHEMA,
    )
    op.execute(
        "INSERT INTO console.night_issues SELECT vpd, day, what, code, number FROM console.nights WHERE what <> ''"
    )


def downgrade() -> None:
    op.drop_table("night_issues", schema=SCHEMA)
    op.drop_table("acknowledgements", schema=SCHEMA)
