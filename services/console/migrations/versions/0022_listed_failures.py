"""Which trusts' failed records the outcomes have been told of."""

import sqlalchemy as sa
from alembic import op

revision = "console_0022"
down_revision = "console_0021"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "listed_failures",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("digest", sa.Text, nullable=False, comment="of the list that was published last"),
        schema="console",
    )
