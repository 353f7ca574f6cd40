"""Derive everyone once, because every trust now has the rules for short breaks and returners."""

from alembic import op

revision = "people_0014"
down_revision = "people_0013"
branch_labels = None
depends_on = None

DERIVE_EVERYONE = """
INSERT INTO people.again (vpd, person_id, file, file_no) SELECT vpd, person_id, '', 0 FROM people.people
ON CONFLICT DO NOTHING
"""


def upgrade() -> None:
    op.execute(DERIVE_EVERYONE)


def downgrade() -> None:
    """The queue empties by itself."""
