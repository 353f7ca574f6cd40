"""Store the LMS's observed state, reconciliation runs and the differences that they find."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "outbound_0021"
down_revision = "outbound_0020"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    for table, column in (("observed_accounts", "account"), ("observed_training", "records")):
        op.create_table(
            table,
            sa.Column("vpd", sa.Text, primary_key=True),
            sa.Column("person_id", sa.Text, primary_key=True),
            sa.Column(column, JSONB, nullable=False),
            schema=SCHEMA,
        )
    op.create_table(
        "observed_pages",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("number", sa.Integer, primary_key=True),
        sa.Column("items", JSONB, nullable=False),
        schema=SCHEMA,
    )
    op.create_table(
        "reconciliations",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, sa.Identity(always=True), primary_key=True),
        sa.Column("is_dry_run", sa.Boolean, nullable=False),
        sa.Column("state", sa.Text, nullable=False, comment="requested, repairing, done or failed"),
        sa.Column("requested_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("finished_at", sa.DateTime(timezone=True)),
        sa.Column("rounds", sa.Integer, nullable=False, server_default="0", comment="of repairs"),
        sa.Column(
            "failures", sa.Integer, nullable=False, server_default="0", comment="attempts in a row that did not finish"
        ),
        sa.Column("code", sa.Text, nullable=False, server_default="", comment="why the last attempt failed"),
        sa.Column(
            "unapproved", sa.Integer, nullable=False, server_default="0", comment="repairs that needed no approval"
        ),
        sa.Column("repaired_on", sa.Date, comment="business day of those repairs"),
        sa.Column("result", JSONB, nullable=False, server_default="{}"),
        sa.Index("reconciliations_open", "vpd", postgresql_where=sa.text("state IN ('requested', 'repairing')")),
        schema=SCHEMA,
    )
    op.create_table(
        "differences",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("id", sa.Text, primary_key=True),
        sa.Column("code", sa.Text, nullable=False),
        sa.Column("change", JSONB, nullable=False),
        sa.Column("facts", sa.Text, nullable=False, comment="digest of the details that a decision depends on"),
        sa.Column("state", sa.Text, nullable=False),
        sa.Column("found_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("is_approved", sa.Boolean, nullable=False, comment="the repair has passed the guard"),
        sa.Column("run", sa.BigInteger, nullable=False, comment="that last tried to repair it"),
        sa.Column("refusal", sa.Text, nullable=False, comment="the LMS's code"),
        schema=SCHEMA,
    )
    op.create_table(
        "accepted_differences",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("id", sa.Text, primary_key=True),
        sa.Column("facts", sa.Text, nullable=False),
        schema=SCHEMA,
    )


def downgrade() -> None:
    for table in (
        "accepted_differences",
        "differences",
        "reconciliations",
        "observed_pages",
        "observed_training",
        "observed_accounts",
    ):
        op.drop_table(table, schema=SCHEMA)
