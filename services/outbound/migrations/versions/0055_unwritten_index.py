"""Find the next people to match or take over without reading those before them."""

from alembic import op

from shared.db.online import create_index

revision = "outbound_0055"
down_revision = "outbound_0054"
branch_labels = None
depends_on = None

SCHEMA = "outbound"
INDEX = "accounts_unwritten"


def upgrade() -> None:
    create_index(INDEX, "accounts", ["vpd", "matched", "person_id"], schema=SCHEMA, where="dirty AND seen IS NULL")


def downgrade() -> None:
    op.drop_index(INDEX, "accounts", schema=SCHEMA)
