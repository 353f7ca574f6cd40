"""Keep a leaver's last ward, by which HR checks a held suspension. It stays unknown for those who have left already."""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0065"
down_revision = "outbound_0064"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "where they last worked, because a leaver's record has no post"
    op.add_column("accounts", sa.Column("last_ward", sa.Text, comment=comment), schema="outbound")
