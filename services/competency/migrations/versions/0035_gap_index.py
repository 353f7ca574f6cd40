"""An index of the people whose training the mappings leave out."""

from alembic import op

from shared.db.online import create_index

revision = "competency_0035"
down_revision = "competency_0034"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    create_index("people_with_gaps", "people", ["vpd"], schema=SCHEMA, where="coverage -> 'gaps' IS NOT NULL")


def downgrade() -> None:
    op.drop_index("people_with_gaps", "people", schema=SCHEMA)
