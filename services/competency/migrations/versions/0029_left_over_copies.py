"""Derive again the people whose training ESR has ended or removed, to find the copies that the LMS still counts."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0029"
down_revision = "competency_0028"
branch_labels = None
depends_on = None

ENQUEUE = """
INSERT INTO competency.upgrade_queue (vpd, person_id) SELECT DISTINCT vpd, person_id FROM competency.decisions
WHERE source = 'esr' AND (verdict = 'removed' OR verdict = 'older' AND decision ->> 'why' = 'ended')
"""


def upgrade() -> None:
    keys = [sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "person_id")]
    op.create_table("upgrade_queue", *keys, schema="competency")
    op.execute(ENQUEUE)


def downgrade() -> None:
    op.drop_table("upgrade_queue", schema="competency")
