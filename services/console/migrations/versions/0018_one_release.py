"""Merge the twin tables and columns that let earlier releases run, and forget the kinds of issue that have gone."""

# ruff: noqa: S608 - statements are built from constants

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "console_0018"
down_revision = "console_0017"
branch_labels = None
depends_on = None

SCHEMA = "console"

REMOVED_KINDS = "'upgrade-unfinished', 'training-assigns'"
TABLES_WITH_KINDS = ("matters", "told", "night_issues", "acknowledgements")

COPY_NIGHTS = """
INSERT INTO console.night_issues AS held (vpd, day, what, code, number)
SELECT vpd, day, what, code, number FROM console.nights WHERE what <> ''
ON CONFLICT (vpd, day, what, code) DO UPDATE SET number = greatest(held.number, excluded.number)
"""

FILL_GRANTS = """
UPDATE console.sessions SET grants = COALESCE((
    SELECT jsonb_object_agg(key, jsonb_build_object('roles', value, 'organisations', jsonb_build_array()))
    FROM jsonb_each(roles)), '{}')
WHERE grants IS NULL OR grants = 'null'
"""


def upgrade() -> None:
    op.execute(COPY_NIGHTS)
    op.drop_table("nights", schema=SCHEMA)
    for table in TABLES_WITH_KINDS:
        op.execute(f"DELETE FROM console.{table} WHERE what IN ({REMOVED_KINDS})")
    op.execute(FILL_GRANTS)
    op.alter_column("sessions", "grants", nullable=False, schema=SCHEMA)
    op.drop_column("sessions", "roles", schema=SCHEMA)


def downgrade() -> None:
    op.execute("DELETE FROM console.sessions")
    op.add_column("sessions", sa.Column("roles", JSONB, nullable=False, comment="role names by trust"), schema=SCHEMA)
    op.alter_column("sessions", "grants", nullable=True, schema=SCHEMA)
    op.create_table(
        "nights",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("day", sa.Date, primary_key=True),
        sa.Column("what", sa.Text, primary_key=True),
        sa.Column("code", sa.Text, primary_key=True),
        sa.Column("number", sa.Integer, nullable=False),
        schema=SCHEMA,
    )
