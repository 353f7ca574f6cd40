"""The site's convention for idnumbers, and an index of the accounts that have lost bookings."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

from shared.db.online import create_index

revision = "outbound_0046"
down_revision = "outbound_0045"
branch_labels = None
depends_on = None


def upgrade() -> None:
    where = "account->'lost_bookings' <> '[]'"
    create_index("observed_lost_bookings", "observed_accounts", ["vpd"], schema="outbound", where=where)
    op.add_column("policies", sa.Column("idnumber_convention", JSONB), schema="outbound")


def downgrade() -> None:
    op.drop_column("policies", "idnumber_convention", schema="outbound")
    op.drop_index("observed_lost_bookings", "observed_accounts", schema="outbound")
