"""Find an address that has been shared without reading the whole table."""

from alembic import op

from shared.db.online import create_index

revision = "outbound_0054"
down_revision = "outbound_0053"
branch_labels = None
depends_on = None

SCHEMA = "outbound"
INDEX = "accounts_shared_address"


def upgrade() -> None:
    create_index(INDEX, "accounts", ["vpd", "shared_address"], schema=SCHEMA, where="shared_address IS NOT NULL")


def downgrade() -> None:
    op.drop_index(INDEX, "accounts", schema=SCHEMA)
