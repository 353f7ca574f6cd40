"""Earlier releases marked a failed update with a space after the surname."""

from alembic import op

revision = "outbound_0043"
down_revision = "outbound_0042"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.execute("""
UPDATE outbound.accounts SET has_failed_update = true,
    seen = jsonb_set(seen, '{last_name}', to_jsonb(rtrim(seen->>'last_name')))
WHERE right(seen->>'last_name', 1) = ' '
""")


def downgrade() -> None:
    op.execute("""
UPDATE outbound.accounts SET seen = jsonb_set(seen, '{last_name}', to_jsonb(seen->>'last_name' || ' '))
WHERE has_failed_update
""")
