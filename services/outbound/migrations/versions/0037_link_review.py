"""The version of the matching rules by which a trust's links were checked, and an index of the doubtful links."""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0037"
down_revision = "outbound_0036"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "version that its links were checked by"
    column = sa.Column("link_rules", sa.Integer, nullable=False, server_default="0", comment=comment)
    op.add_column("policies", column, schema="outbound")
    condition = sa.text("reason = 'doubtful-link'")
    op.create_index("matches_doubtful", "matches", ["vpd"], schema="outbound", postgresql_where=condition)


def downgrade() -> None:
    op.drop_index("matches_doubtful", schema="outbound")
    op.drop_column("policies", "link_rules", schema="outbound")
