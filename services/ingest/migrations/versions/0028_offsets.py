"""Split again from its start any LMS file whose checkpoint has no offset. Release 0.1 stored none."""

from alembic import op

revision = "ingest_0028"
down_revision = "ingest_0027"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.execute(
        "UPDATE ingest.files SET line = 0, position = 0, warnings = 0 "
        """WHERE origin = 'lms' AND status = 'splitting' AND "offset" = 0"""
    )
