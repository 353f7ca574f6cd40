"""Queue the confirmed duplicates, so that they publish their links."""

from alembic import op

revision = "people_0009"
down_revision = "people_0008"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.execute(
        "INSERT INTO people.again (vpd, person_id, file, file_no) "
        "SELECT DISTINCT vpd, unnest(ARRAY[person_id, other_person_id]), '', 0 FROM people.duplicates "
        "WHERE state = 'same' ORDER BY 1, 2 ON CONFLICT DO NOTHING"
    )


def downgrade() -> None:
    """The queue empties by itself."""
