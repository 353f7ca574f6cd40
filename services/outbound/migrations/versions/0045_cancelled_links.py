"""An index of the operators' links that could not be made."""

from alembic import op

from shared.db.online import create_index

revision = "outbound_0045"
down_revision = "outbound_0044"
branch_labels = None
depends_on = None


def upgrade() -> None:
    create_index("decisions_cancelled", "decisions", ["vpd"], schema="outbound", where="decision = 'cancel'")


def downgrade() -> None:
    op.drop_index("decisions_cancelled", "decisions", schema="outbound")
