"""Store plans."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "outbound_0028"
down_revision = "outbound_0027"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    op.create_table(
        "plans",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, sa.Identity(always=True), primary_key=True),
        sa.Column("state", sa.Text, nullable=False, comment="see shared.contracts.plan.PlanState"),
        sa.Column("requested_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("finished_at", sa.DateTime(timezone=True)),
        sa.Column("failures", sa.Integer, nullable=False, server_default="0"),
        sa.Column("code", sa.Text, nullable=False, server_default="", comment="why the last attempt failed"),
        sa.Column("approval", postgresql.JSONB, comment="the stage to approve if the plan has not changed"),
        sa.Column("gaps", postgresql.JSONB, nullable=False, server_default="{}", comment="what it could not know"),
        schema=SCHEMA,
    )
    op.create_index(
        "plans_open", "plans", ["vpd"], schema=SCHEMA, postgresql_where=sa.text("state IN ('requested', 'matched')")
    )
    op.create_table(
        "plan_items",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("plan", sa.BigInteger, primary_key=True),
        sa.Column("position", sa.Integer, primary_key=True),
        *(
            sa.Column(name, sa.Text, nullable=False)
            for name in ("stage", "kind", "person_id", "organisation_id", "subject", "before", "after")
        ),
        schema=SCHEMA,
    )
    op.create_table(
        "plan_totals",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("plan", sa.BigInteger, primary_key=True),
        sa.Column("stage", sa.Text, primary_key=True),
        sa.Column("organisation_id", sa.Text, primary_key=True),
        sa.Column("kind", sa.Text, primary_key=True),
        sa.Column("items", sa.Integer, nullable=False),
        sa.Column("digest", sa.Text, nullable=False),
        schema=SCHEMA,
    )


def downgrade() -> None:
    for table in ("plan_totals", "plan_items", "plans"):
        op.drop_table(table, schema=SCHEMA)
