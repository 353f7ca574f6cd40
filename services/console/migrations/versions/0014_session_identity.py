"""Sessions store what the identity provider said, so that their roles follow the settings."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "console_0014"
down_revision = "console_0013"
branch_labels = None
depends_on = None

SCHEMA = "console"


def upgrade() -> None:
    column = sa.Column("identity", JSONB(), comment="the provider's issuer, groups and ID token")
    op.add_column("sessions", column, schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("sessions", "identity", schema=SCHEMA)
