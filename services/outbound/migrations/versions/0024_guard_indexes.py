"""Find held withdrawals, uncleared values and duplicate records without reading whole tables."""

import sqlalchemy as sa
from alembic import op

from shared.db.online import create_index

revision = "outbound_0024"
down_revision = "outbound_0023"
branch_labels = None
depends_on = None

SCHEMA = "outbound"
INDEXES = (
    ("accounts_same_as", "accounts", "(person->>'same_as')", "person->>'same_as' <> ''"),
    ("accounts_uncleared", "accounts", "person_id", "uncleared <> '{}'"),
    ("deliveries_held", "deliveries", "person_id", "state = 'held'"),
    ("completions_held", "completions", "person_id", "(code = 'O105' AND withdrawn AND NOT barred)"),
)


def upgrade() -> None:
    for name, table, column, condition in INDEXES:
        create_index(name, table, ["vpd", sa.text(column)], schema=SCHEMA, where=condition)


def downgrade() -> None:
    for name, table, _, _ in INDEXES:
        op.drop_index(name, table, schema=SCHEMA)
