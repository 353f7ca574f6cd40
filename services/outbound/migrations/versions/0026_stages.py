"""Store the approved stages of a plan, and the values that the bridge has overwritten."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "outbound_0026"
down_revision = "outbound_0025"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    for name, kind, default, comment in (
        ("taken", postgresql.JSONB, "{}", "values that another account holds"),
        ("lms_suspends", sa.Boolean, sa.false(), "the LMS owns its suspension"),
        ("login_messages", sa.Text, "", "kinds still to send, blank-separated"),
    ):
        column = sa.Column(name, kind, nullable=False, server_default=default, comment=comment)
        op.add_column("accounts", column, schema=SCHEMA)
    op.create_table(
        "stages",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("stage", sa.Text, primary_key=True, comment="accounts, training or completions"),
        sa.Column("state", sa.Text, nullable=False, comment="approved or rolling-back"),
        sa.Column("organisations", postgresql.ARRAY(sa.Text), comment="whose people are covered; none: everyone"),
        sa.Column("changed_at", sa.DateTime(timezone=True), nullable=False),
        schema=SCHEMA,
    )
    op.create_table(
        "earlier_values",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("cause", sa.Text, primary_key=True, comment="link, or the stage that was applied"),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("kind", sa.Text, primary_key=True, comment="account, job or training"),
        sa.Column("key", sa.Text, primary_key=True),
        sa.Column("value", postgresql.JSONB, nullable=False),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("earlier_values", schema=SCHEMA)
    op.drop_table("stages", schema=SCHEMA)
    for name in ("login_messages", "lms_suspends", "taken"):
        op.drop_column("accounts", name, schema=SCHEMA)
