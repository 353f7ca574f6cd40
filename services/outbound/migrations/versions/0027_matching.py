"""Store what matching needs to explain and change a link."""

revision = "outbound_0027"
down_revision = "outbound_0026"
branch_labels = None
depends_on = None


def upgrade() -> None:
    pass


def downgrade() -> None:
    pass
