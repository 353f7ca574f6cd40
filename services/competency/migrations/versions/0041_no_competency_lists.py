"""Forget the list of a Moodle framework's competencies. Nothing updates it, and it would refuse new mappings."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0041"
down_revision = "competency_0040"
branch_labels = None
depends_on = None

# The stored settings are converted afterwards.
FORGET = """
DELETE FROM competency.listings WHERE vpd IN (
    SELECT part FROM (SELECT DISTINCT ON (part) part, said FROM settings.revisions ORDER BY part, revision DESC) latest
    WHERE COALESCE(said #>> '{trust,lms,routes,learning}', said #>> '{trust,lms,driver}') = 'moodle-rest')
"""


def upgrade() -> None:
    if op.get_bind().scalar(sa.text("SELECT to_regclass('settings.revisions')")) is not None:
        op.execute(FORGET)


def downgrade() -> None:
    """The list is read again."""
