"""The holds for surges, and a state for an update that an import has refused."""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0042"
down_revision = "outbound_0041"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    texts = ("person_id", "fingerprint", "subject", "before", "after")
    op.create_table(
        "held_surges",
        *(sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "kind", "key")),
        *(sa.Column(name, sa.Text, nullable=False, server_default="") for name in texts),
        sa.Column("state", sa.Text, nullable=False, comment="held, rejected or approved"),
        sa.Column("since", sa.DateTime(timezone=True)),
        sa.Index("held_surges_of_people", "vpd", "person_id"),
        schema=SCHEMA,
    )
    reviewed = sa.Column("reviewed_until", sa.Date, comment="a stage or a link has approved its pending updates")
    op.add_column("accounts", reviewed, schema=SCHEMA)
    failed = sa.Column(
        "has_failed_update", sa.Boolean, nullable=False, server_default=sa.false(), comment="an import refused it"
    )
    op.add_column("accounts", failed, schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("accounts", "has_failed_update", schema=SCHEMA)
    op.drop_column("accounts", "reviewed_until", schema=SCHEMA)
    op.drop_table("held_surges", schema=SCHEMA)
