"""Find the records that link to a person without reading the whole table."""

from alembic import op

from shared.db.online import create_index

revision = "outbound_0031"
down_revision = "outbound_0030"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    create_index("accounts_related", "accounts", ["related"], schema=SCHEMA, where="related <> '{}'", using="gin")


def downgrade() -> None:
    op.drop_index("accounts_related", "accounts", schema=SCHEMA)
