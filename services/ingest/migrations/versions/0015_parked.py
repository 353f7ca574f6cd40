"""Files with completions that wait for their person are listed without reading all others."""

from alembic import op

from shared.db.online import create_index

revision = "ingest_0015"
down_revision = "ingest_0014"
branch_labels = None
depends_on = None

SCHEMA = "ingest"
PARKED = "origin = 'lms' AND status = 'complete' AND purged_at IS NULL AND fates ? '64'"


def upgrade() -> None:
    create_index("files_parked", "files", ["vpd", "received_at"], schema=SCHEMA, where=PARKED)


def downgrade() -> None:
    op.drop_index("files_parked", "files", schema=SCHEMA)
