"""What a plugin reports about its site's health, and an index of the accounts whose owners cannot sign in."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "outbound_0036"
down_revision = "outbound_0035"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "the plugin's last report on its site"
    problems = sa.Column("problems", JSONB, nullable=False, server_default="[]", comment=comment)
    op.add_column("sites", problems, schema="outbound")
    condition = sa.text(
        "warnings ~ 'A10[457]' AND seen->>'auth' = 'manual' AND seen->>'suspended' = 'false' "
        "AND strpos(seen->>'email', '@no-mail.invalid') > 0"
    )
    op.create_index("accounts_cannot_sign_in", "accounts", ["vpd"], schema="outbound", postgresql_where=condition)


def downgrade() -> None:
    op.drop_index("accounts_cannot_sign_in", schema="outbound")
    op.drop_column("sites", "problems", schema="outbound")
