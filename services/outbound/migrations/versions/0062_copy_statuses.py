"""Tell ``competency`` which training is held or rejected, and which was removed before it was sent."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "outbound_0062"
down_revision = "outbound_0061"
branch_labels = None
depends_on = None

REQUEST_REPUBLISHING = """
INSERT INTO outbound.retellings (vpd, part, after, asked_at, who, why)
SELECT vpd, 'copy-statuses', '', now(), 'ESR Bridge', 'the upgrade' FROM (
    SELECT vpd FROM outbound.held_changes WHERE kind IN ('esr-completions', 'lms-completions')
    UNION SELECT vpd FROM outbound.completions WHERE withdrawn OR barred) trusts
"""


def upgrade() -> None:
    op.create_table(
        "copy_statuses",
        *(sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "person_id", "source", "key")),
        sa.Column("revision", sa.BigInteger, nullable=False),
        sa.Column("status", JSONB, nullable=False, comment="as last published"),
        schema="outbound",
    )
    op.execute(REQUEST_REPUBLISHING)
