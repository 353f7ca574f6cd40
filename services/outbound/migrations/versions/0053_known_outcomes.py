"""Store how far the sources are applied, a miss's detail, and the addresses that have been shared."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "outbound_0053"
down_revision = "outbound_0052"
branch_labels = None
depends_on = None

SCHEMA = "outbound"


def upgrade() -> None:
    sources = sa.Column(
        "sources", JSONB, nullable=False, server_default="{}", comment="how far ingest has applied each source"
    )
    address = sa.Column(
        "shared_address", sa.Text, comment="the last address that they shared with someone else, in lower case"
    )
    op.add_column("outcome_checks", sources, schema=SCHEMA)
    op.add_column("outcome_misses", sa.Column("detail", sa.Text, nullable=False, server_default=""), schema=SCHEMA)
    op.add_column("accounts", address, schema=SCHEMA)
    # The next file may correct all but one of those who share an address now. One name is probably one person.
    op.execute("""
        UPDATE outbound.accounts SET shared_address = lower(btrim(person->>'email'))
        WHERE strpos(warnings, 'A107') > 0 AND NOT dirty AND (vpd, lower(btrim(person->>'email'))) IN (
            SELECT vpd, lower(btrim(person->>'email')) FROM outbound.accounts WHERE person->>'state' <> 'leaver'
            GROUP BY 1, 2 HAVING count(DISTINCT lower(concat(person->>'first_name', person->>'last_name'))) > 1)
    """)


def downgrade() -> None:
    op.drop_column("accounts", "shared_address", schema=SCHEMA)
    op.drop_column("outcome_misses", "detail", schema=SCHEMA)
    op.drop_column("outcome_checks", "sources", schema=SCHEMA)
