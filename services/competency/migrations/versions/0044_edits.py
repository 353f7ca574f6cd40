"""Store drafts and scheduled versions as edits, with what their preview showed. A blank own period becomes 'never'."""

# ruff: noqa: S608 - statements are built from constants

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "competency_0044"
down_revision = "competency_0043"
branch_labels = None
depends_on = None

SCHEMA = "competency"
KINDS = ("mapping", "requirement")
MAPPINGS = {"mapping_versions": "content", "mapping_state": "configured", "open_months": "mappings"}

MARK_SCHEDULED = """
UPDATE competency.{kind}_versions v SET state = 'scheduled', starts_on = s.next_on, base = s.version
FROM competency.{kind}_state s WHERE (v.vpd, v.version) = (s.vpd, s.next_version)
"""

RENAME_EXPIRY = """
UPDATE competency.{table} SET {column} = jsonb_set({column}, '{{mappings}}', (
    SELECT jsonb_agg(CASE WHEN m ->> 'expiry' = '{old}' AND NOT m ? 'period'
        THEN jsonb_set(m, '{{expiry}}', '"{new}"') ELSE m END ORDER BY place)
    FROM jsonb_array_elements({column} -> 'mappings') WITH ORDINALITY AS rows(m, place)))
WHERE {column} -> 'mappings' @> '[{{"expiry": "{old}"}}]'
"""


def upgrade() -> None:
    for kind in KINDS:
        table = f"{kind}_versions"
        base = sa.Column("base_content", JSONB, comment="what its edits change; without it, version base as it is now")
        op.add_column(table, base, schema=SCHEMA)
        op.add_column(table, sa.Column("starts_on", sa.Date, comment="if it was scheduled"), schema=SCHEMA)
        shown = sa.Column("shown", JSONB, nullable=False, server_default="[]", comment="digests of its last preview")
        op.add_column(table, shown, schema=SCHEMA)
        op.execute(MARK_SCHEDULED.format(kind=kind))
    comment = "digests that an approver was shown"
    approved = sa.Column("approved", JSONB, nullable=False, server_default="[]", comment=comment)
    op.add_column("mapping_state", approved, schema=SCHEMA)
    op.create_table(
        "edit_bases",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("kind", sa.Text, primary_key=True),
        sa.Column("checksum", sa.Text, primary_key=True),
        sa.Column("content", JSONB, nullable=False, comment="what a form or a download with this checksum showed"),
        schema=SCHEMA,
    )
    for table, column in MAPPINGS.items():
        op.execute(RENAME_EXPIRY.format(table=table, column=column, old="local", new="never"))


def downgrade() -> None:
    for table, column in MAPPINGS.items():
        op.execute(RENAME_EXPIRY.format(table=table, column=column, old="never", new="local"))
    op.drop_table("edit_bases", schema=SCHEMA)
    op.drop_column("mapping_state", "approved", schema=SCHEMA)
    for kind in KINDS:
        op.execute(f"UPDATE competency.{kind}_versions SET state = 'applied' WHERE state = 'scheduled'")
        for column in ("shown", "starts_on", "base_content"):
            op.drop_column(f"{kind}_versions", column, schema=SCHEMA)
