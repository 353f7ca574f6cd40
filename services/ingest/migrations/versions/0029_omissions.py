"""Which full files have yet to end what they omit."""

import sqlalchemy as sa
from alembic import op

revision = "ingest_0029"
down_revision = "ingest_0028"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "a complete full file whose FullFileApplied is still to be published"
    column = sa.Column("is_unreported", sa.Boolean, nullable=False, server_default=sa.text("false"), comment=comment)
    op.add_column("files", column, schema="ingest")
    op.create_index("files_unreported", "files", ["vpd"], schema="ingest", postgresql_where=sa.text("is_unreported"))
