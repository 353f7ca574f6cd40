"""Derive the people with an undated record again, so that the year of an offer without dates begins."""

from alembic import op

revision = "people_0017"
down_revision = "people_0016"
branch_labels = None
depends_on = None

DERIVE_UNDATED = """
INSERT INTO people.again (vpd, person_id, file, file_no)
SELECT DISTINCT vpd, owner, '', 0 FROM people.facts
WHERE entity IN ('person', 'assignment') AND data ->> 'effective_start' <= '1900-01-01'
ON CONFLICT DO NOTHING
"""


def upgrade() -> None:
    op.execute(DERIVE_UNDATED)
