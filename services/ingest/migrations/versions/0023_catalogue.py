"""Store the part of the LMS's catalogue that cannot be mapped, and the certifications' keys."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "ingest_0023"
down_revision = "ingest_0022"
branch_labels = None
depends_on = None

SCHEMA = "ingest"
_COMMENTS = {"unmappable": "the rest of the last list", "links": "the certifications' keys"}


def upgrade() -> None:
    for name, comment in _COMMENTS.items():
        column = sa.Column(name, JSONB, nullable=False, server_default="[]", comment=comment)
        op.add_column("totara_reads", column, schema=SCHEMA)


def downgrade() -> None:
    for name in _COMMENTS:
        op.drop_column("totara_reads", name, schema=SCHEMA)
