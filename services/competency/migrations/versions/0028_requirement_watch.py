"""Store the names that organisations and positions have had, and what the nightly check of requirements found."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "competency_0028"
down_revision = "competency_0027"
branch_labels = None
depends_on = None

SCHEMA = "competency"

# A person's first trait of a position is the ID of their main one.
COPY_NAMES = """
INSERT INTO competency.org_unit_names (vpd, kind, key, name, revision, seen_on)
SELECT vpd, kind, key, name, 0, DATE '2000-01-01' FROM (
    SELECT vpd, 'organisation' AS kind, lower(organisation_id) AS key, name FROM competency.organisations
    UNION
    SELECT vpd, 'position', (
        SELECT substr(trait, length('position:') + 1) FROM unnest(traits) WITH ORDINALITY AS t(trait, number)
        WHERE starts_with(trait, 'position:') ORDER BY number LIMIT 1
    ), position_name FROM competency.staff
) AS units WHERE name <> '' AND key <> lower(name)
"""


def upgrade() -> None:
    op.create_table(
        "org_unit_names",
        *(sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "kind", "key", "name")),
        sa.Column("revision", sa.BigInteger, nullable=False),
        sa.Column("seen_on", sa.Date, nullable=False),
        schema=SCHEMA,
    )
    op.execute(COPY_NAMES)
    op.create_table(
        "full_files",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("file_no", sa.BigInteger, primary_key=True, autoincrement=False),
        sa.Column("file", sa.Text, nullable=False),
        schema=SCHEMA,
    )
    op.create_table(
        "requirement_watch",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("feed_day", sa.Date, nullable=False),
        sa.Column("inputs", sa.Text),
        sa.Column("census", JSONB),
        schema=SCHEMA,
    )
    op.create_table(
        "requirement_findings",
        *(sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "kind", "key")),
        sa.Column("message", sa.Text, nullable=False),
        sa.Column("found_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("affects_from", sa.Date),
        sa.Column("expected", JSONB),
        schema=SCHEMA,
    )


def downgrade() -> None:
    for table in ("requirement_findings", "requirement_watch", "full_files", "org_unit_names"):
        op.drop_table(table, schema=SCHEMA)
