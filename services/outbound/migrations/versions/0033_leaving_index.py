"""Find upcoming suspensions without reading the whole table."""

from alembic import op

from shared.db.online import create_index

revision = "outbound_0033"
down_revision = "outbound_0032"
branch_labels = None
depends_on = None

SCHEMA = "outbound"
WHERE = (
    "(person->>'termination_date' <> '' OR person->'leaving' IS NOT NULL) AND NOT CAST(seen->>'suspended' AS boolean)"
)


def upgrade() -> None:
    create_index("accounts_leaving", "accounts", ["vpd"], schema=SCHEMA, where=WHERE)


def downgrade() -> None:
    op.drop_index("accounts_leaving", "accounts", schema=SCHEMA)
