"""Exemptions of people from required training."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0026"
down_revision = "competency_0025"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    op.create_table(
        "exemptions",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("number", sa.BigInteger, sa.Identity(), primary_key=True),
        sa.Column("person_id", sa.Text, nullable=False),
        sa.Column("subject", sa.Text, nullable=False, comment="the key of a subject or level"),
        sa.Column("competence_id", sa.Text, nullable=False, comment="of a competence outside any subject"),
        sa.Column("title", sa.Text, nullable=False),
        sa.Column("reason", sa.Text, nullable=False),
        sa.Column("starts_on", sa.Date, nullable=False),
        sa.Column("ends_on", sa.Date, nullable=False, comment="the last day; before starts_on if it was cancelled"),
        sa.Column("who", sa.Text, nullable=False),
        sa.Column("at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("ended_by", sa.Text, nullable=False, server_default=""),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("exemptions", schema=SCHEMA)
