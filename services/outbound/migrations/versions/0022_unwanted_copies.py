"""Count the copies that stayed in the LMS without reading all deliveries."""

from alembic import op

from shared.db.online import create_index

revision = "outbound_0022"
down_revision = "outbound_0021"
branch_labels = None
depends_on = None

SCHEMA = "outbound"
UNWANTED = (
    "(state = 'withdrawn' AND there "
    "OR state IN ('delivered', 'superseded') AND (code = 'cannot-withdraw' OR ended <> '' AND code <> ''))"
)


def upgrade() -> None:
    create_index("deliveries_unwanted", "deliveries", ["vpd", "person_id"], schema=SCHEMA, where=UNWANTED)


def downgrade() -> None:
    op.drop_index("deliveries_unwanted", "deliveries", schema=SCHEMA)
