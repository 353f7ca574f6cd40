"""Links between the records of trusts that have an agreement."""

from typing import Any

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "people_0010"
down_revision = "people_0009"
branch_labels = None
depends_on = None

SCHEMA = "people"


def _text(name: str, comment: str | None = None) -> sa.Column[str]:
    return sa.Column(name, sa.Text(), nullable=False, comment=comment)


def upgrade() -> None:
    partners: sa.Column[Any] = sa.Column(
        "partners", postgresql.JSONB(), nullable=False, server_default="{}", comment="the agreements in force"
    )
    op.add_column("restrictions", partners, schema=SCHEMA)
    key = ("vpd", "person_id", "other_vpd", "other_person_id", "purpose")
    op.create_table(
        "links",
        *map(_text, key),
        sa.Column("is_host", sa.Boolean(), nullable=False),
        _text("state", "as in duplicates"),
        sa.Column("agree", postgresql.JSONB(), nullable=False),
        _text("employee_number"),
        sa.Column("periods", postgresql.JSONB(), nullable=False, comment="last day of each placement by its first"),
        _text("decided_by", "the deciding operator's trust, or empty"),
        _text("who"),
        _text("why"),
        sa.Column("decided_at", sa.DateTime(timezone=True)),
        sa.PrimaryKeyConstraint(*key, name="links_pkey"),
        schema=SCHEMA,
    )
    op.create_table(
        "unlinked_placements",
        *map(_text, ("vpd", "person_id", "employer_vpd", "reason")),
        sa.PrimaryKeyConstraint("vpd", "person_id", name="unlinked_placements_pkey"),
        schema=SCHEMA,
    )


def downgrade() -> None:
    op.drop_table("unlinked_placements", schema=SCHEMA)
    op.drop_table("links", schema=SCHEMA)
    op.drop_column("restrictions", "partners", schema=SCHEMA)
