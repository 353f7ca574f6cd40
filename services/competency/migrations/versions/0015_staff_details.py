"""Store the organisation tree, and the details of staff that rules and reports need."""

from typing import Any

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "competency_0015"
down_revision = "competency_0014"
branch_labels = None
depends_on = None

SCHEMA = "competency"
COLUMNS: tuple[sa.Column[Any], ...] = (
    *(
        sa.Column(name, sa.Text, nullable=False, server_default="")
        for name in ("state", "email", "manager_person_id", "job_role")
    ),
    sa.Column("is_absent", sa.Boolean, nullable=False, server_default=sa.false()),
    sa.Column("starts_on", sa.Date),
    sa.Column("organisation_ids", postgresql.ARRAY(sa.Text)),
    sa.Column("expected_traits", postgresql.ARRAY(sa.Text), nullable=False, server_default="{}"),
)


def upgrade() -> None:
    for column in COLUMNS:
        op.add_column("staff", column, schema=SCHEMA)
    op.create_table(
        "organisations",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("organisation_id", sa.Text, primary_key=True),
        sa.Column("revision", sa.BigInteger, nullable=False),
        sa.Column("name", sa.Text, nullable=False),
        sa.Column("parent_id", sa.Text, nullable=False),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("organisations", schema=SCHEMA)
    for column in COLUMNS:
        op.drop_column("staff", column.name, schema=SCHEMA)
