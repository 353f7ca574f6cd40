"""Refused jobs, and completions that ESR does not hold, are counted without reading all others."""

from alembic import op

from shared.db.online import create_index

revision = "outbound_0018"
down_revision = "outbound_0017"
branch_labels = None
depends_on = None

SCHEMA = "outbound"
CASES = (
    "(waits_for = 'operator' OR state = 'unsendable' "
    "OR state = 'rejected' AND NOT asked AND code NOT IN ('B206', 'B208', 'B209', 'B211', 'B213'))"
)


def upgrade() -> None:
    create_index("completions_stopped", "completions", ["vpd", "person_id", "key"], schema=SCHEMA, where=CASES)
    create_index(
        "accounts_jobs_refused", "accounts", ["vpd", "jobs_refused"], schema=SCHEMA, where="jobs_refused <> ''"
    )
    create_index("hierarchy_refused", "hierarchy", ["vpd", "refused"], schema=SCHEMA, where="refused <> ''")


def downgrade() -> None:
    op.drop_index("hierarchy_refused", "hierarchy", schema=SCHEMA)
    op.drop_index("accounts_jobs_refused", "accounts", schema=SCHEMA)
    op.drop_index("completions_stopped", "completions", schema=SCHEMA)
