"""Find the people whose decisions are due for review without reading all others."""

from alembic import op

from shared.db.online import create_index

revision = "competency_0013"
down_revision = "competency_0012"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    create_index("people_review_on", "people", ["review_on"], schema=SCHEMA, where="review_on IS NOT NULL")


def downgrade() -> None:
    op.drop_index("people_review_on", "people", schema=SCHEMA)
