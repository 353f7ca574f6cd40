"""Let several records of one person share an account."""

from typing import Any

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "outbound_0030"
down_revision = "outbound_0029"
branch_labels = None
depends_on = None

SCHEMA = "outbound"
COLUMNS: tuple[sa.Column[Any], ...] = (
    sa.Column("own_person", postgresql.JSONB, comment="the record as published, if it has ever had links"),
    sa.Column("holder", sa.Text, nullable=False, server_default="", comment="key of the group's account"),
    sa.Column("related", postgresql.ARRAY(sa.Text), nullable=False, server_default="{}", comment="keys it links to"),
    sa.Column("borrowed_emails", postgresql.ARRAY(sa.Text), comment="from other records, in lower case"),
)


def upgrade() -> None:
    for column in COLUMNS:
        op.add_column("accounts", column, schema=SCHEMA)
    # Records that were merged before keep the account that the person has been using since.
    op.execute(
        "UPDATE outbound.accounts SET own_person = person, holder = vpd || '-' || (person->>'same_as'), "
        "related = ARRAY[vpd || '-' || (person->>'same_as')] WHERE person->>'same_as' <> ''"
    )


def downgrade() -> None:
    for column in COLUMNS:
        op.drop_column("accounts", column.name, schema=SCHEMA)
