"""Find the worklist without reading the whole table."""

from alembic import op

from shared.db.online import create_index

revision = "outbound_0041"
down_revision = "outbound_0040"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    create_index("completions_tasks", "completions", ["vpd", "person_id", "key"], schema=SCHEMA, where="tasks <> '[]'")


def downgrade() -> None:
    op.drop_index("completions_tasks", "completions", schema=SCHEMA)
