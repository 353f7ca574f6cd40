"""Store plans."""

revision = "outbound_0028"
down_revision = "outbound_0027"
branch_labels = None
depends_on = None


def upgrade() -> None:
    pass


def downgrade() -> None:
    pass
