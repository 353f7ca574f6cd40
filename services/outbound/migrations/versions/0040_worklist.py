"""The worklist for ESR's administrator, and the records that ESR's feed has shown."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "outbound_0040"
down_revision = "outbound_0039"
branch_labels = None
depends_on = None

SCHEMA = "outbound"
COLUMNS = (
    ("completions", "tasks", "[]", "what ESR's administrator has to do"),
    ("completions", "amendments", "{}", "what people made of its records in ESR, by reference"),
    ("items", "context", "{}", "what was known of ESR's records when it was written"),
)


def upgrade() -> None:
    for table, name, default, comment in COLUMNS:
        op.add_column(
            table, sa.Column(name, JSONB, nullable=False, server_default=default, comment=comment), schema=SCHEMA
        )
    key = ("vpd", "person_id", "record_id", "competence_id", "achieved_on", "expires_on")
    op.create_table(
        "esr_records",
        *(sa.Column(name, sa.Text, primary_key=True) for name in key),
        sa.Column("revision", sa.BigInteger, nullable=False, comment="the last training history that showed it"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("esr_records", schema=SCHEMA)
    for table, name, _, _ in COLUMNS:
        op.drop_column(table, name, schema=SCHEMA)
