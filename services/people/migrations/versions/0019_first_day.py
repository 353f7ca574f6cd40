"""Store the day on which the bridge first saw a trust's people."""

import sqlalchemy as sa
from alembic import op

revision = "people_0019"
down_revision = "people_0018"
branch_labels = None
depends_on = None


def upgrade() -> None:
    # A trust that is already here stays without one: whatever is recent is news for it.
    column = sa.Column("first_day", sa.Date, comment="when the trust's people were first derived, if that is known")
    op.add_column("restrictions", column, schema="people")


def downgrade() -> None:
    op.drop_column("restrictions", "first_day", schema="people")
