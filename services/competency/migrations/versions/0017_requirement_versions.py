"""Versions of a trust's requirements, like those of its mappings."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "competency_0017"
down_revision = "competency_0016"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    op.create_table(
        "requirement_versions",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("version", sa.BigInteger, primary_key=True, autoincrement=False),
        sa.Column("state", sa.Text, nullable=False, comment="draft, applied or discarded"),
        sa.Column(
            "base", sa.BigInteger, nullable=False, comment="the version that was in force when the draft was begun"
        ),
        sa.Column("before", sa.BigInteger, comment="the version that this one took the place of"),
        sa.Column("content", postgresql.JSONB, nullable=False),
        *(sa.Column(name, sa.Text, nullable=False) for name in ("who", "why")),
        sa.Column("at", sa.DateTime(timezone=True), nullable=False),
        sa.Index("requirement_one_draft", "vpd", unique=True, postgresql_where=sa.text("state = 'draft'")),
        schema=SCHEMA,
    )
    op.create_table(
        "requirement_state",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("version", sa.BigInteger, nullable=False, comment="active; 0: the requirements of bridge.yaml"),
        sa.Column("next_version", sa.BigInteger, comment="applied, and active from a later day"),
        sa.Column("next_on", sa.Date),
        schema=SCHEMA,
    )
    op.create_table(
        "requirement_actions",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("id", sa.BigInteger, sa.Identity(always=True), primary_key=True),
        sa.Column("at", sa.DateTime(timezone=True), nullable=False),
        *(sa.Column(name, sa.Text, nullable=False) for name in ("who", "why")),
        sa.Column("credential", sa.Text, nullable=False, server_default=""),
        sa.Column("action", sa.Text, nullable=False, comment="draft, discard, apply, begin or undo"),
        sa.Column("version", sa.BigInteger, nullable=False),
        schema=SCHEMA,
    )


def downgrade() -> None:
    for table in ("requirement_actions", "requirement_state", "requirement_versions"):
        op.drop_table(table, schema=SCHEMA)
