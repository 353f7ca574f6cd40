"""Find the people who share an e-mail address without reading the whole table."""

import sqlalchemy as sa
from alembic import op

from shared.db.online import create_index

revision = "outbound_0029"
down_revision = "outbound_0028"
branch_labels = None
depends_on = None

SCHEMA = "outbound"
USES_ADDRESS = (
    "person->>'email' <> '' AND person->>'state' IN ('applicant', 'employee', 'non_staff') "
    "AND COALESCE(person->>'same_as', '') = ''"
)


def upgrade() -> None:
    columns: list[str | sa.TextClause] = ["vpd", sa.text("lower(btrim(person->>'email'))")]
    create_index("accounts_address", "accounts", columns, schema=SCHEMA, where=USES_ADDRESS)


def downgrade() -> None:
    op.drop_index("accounts_address", "accounts", schema=SCHEMA)
