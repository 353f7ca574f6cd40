"""Let each sync pass ask for unsent login messages and undone links without reading all of a trust's people."""

from alembic import op

from shared.db.online import create_index

revision = "outbound_0056"
down_revision = "outbound_0055"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    create_index("accounts_login_messages", "accounts", ["vpd"], schema=SCHEMA, where="login_messages <> ''")
    create_index("matches_returning", "matches", ["vpd"], schema=SCHEMA, where="state = 'returning'")


def downgrade() -> None:
    op.drop_index("matches_returning", "matches", schema=SCHEMA)
    op.drop_index("accounts_login_messages", "accounts", schema=SCHEMA)
