"""Delivery of notifications is tracked per recipient."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import ARRAY

revision = "console_0009"
down_revision = "console_0008"
branch_labels = None
depends_on = None

SCHEMA = "console"


def upgrade() -> None:
    finished = "keys of the recipients that need no further attempt"
    leased = "a replica is delivering it; next_at is when its lease ends"
    op.add_column(
        "notices",
        sa.Column("finished", ARRAY(sa.Text()), nullable=False, server_default="{}", comment=finished),
        schema=SCHEMA,
    )
    op.add_column(
        "notices",
        sa.Column("leased", sa.Boolean(), nullable=False, server_default=sa.false(), comment=leased),
        schema=SCHEMA,
    )
    op.create_table(
        "failing_recipients",
        *(sa.Column(name, sa.Text(), nullable=False) for name in ("vpd", "recipient", "code", "reason")),
        sa.Column("since", sa.DateTime(timezone=True), nullable=False),
        sa.PrimaryKeyConstraint("vpd", "recipient", name="failing_recipients_pkey"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("failing_recipients", schema=SCHEMA)
    for column in ("leased", "finished"):
        op.drop_column("notices", column, schema=SCHEMA)
