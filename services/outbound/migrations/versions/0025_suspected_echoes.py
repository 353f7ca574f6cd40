"""Mark the completions that earlier releases may have echoed to ESR.

Those releases could mistake their own copy of a corrected ESR record for new training in the LMS. A copy is dated on a
full hour, and a learner's completion hardly ever is.
"""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0025"
down_revision = "outbound_0024"
branch_labels = None
depends_on = None

SCHEMA = "outbound"

MARK_SUSPECTS = """
INSERT INTO outbound.suspected_echoes (vpd, person_id, key, achieved_on)
SELECT c.vpd, c.person_id, c.key, c.content->>'achieved_on' FROM outbound.completions c
WHERE NOT c.withdrawn AND NOT c.barred AND c.state IN ('waiting', 'written', 'sent', 'overdue', 'confirmed')
    AND c.content->>'completed_at' ~ '[T ][0-9]{2}[:]00[:]00([^.]|$)' AND c.content->>'achieved_on' <> '' AND EXISTS (
    SELECT FROM outbound.deliveries d WHERE (d.vpd, d.person_id) = (c.vpd, c.person_id) AND d.written = '[]'
        AND COALESCE(NULLIF(d.content->>'certification', '') = c.content->>'certification',
            d.content->>'competence_name' = c.content->>'competence_name')
        AND (
            -- A correction to an earlier day was never published, so the delivery still has the copy's day.
            d.state = 'delivered' AND d.content->>'certification' <> ''
            AND d.content->>'achieved_on' = c.content->>'achieved_on' AND EXISTS (
                SELECT FROM outbound.items i WHERE (i.vpd, i.person_id, i.key) = (c.vpd, c.person_id, c.key)
                    AND i.change = 'new' AND i.code <> 'B208')
            -- The delivery was overwritten by its correction before the LMS was read.
            OR d.there AND d.content->>'achieved_on' <> c.content->>'achieved_on'))
"""


def upgrade() -> None:
    op.create_table(
        "suspected_echoes",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("person_id", sa.Text, primary_key=True),
        sa.Column("key", sa.Text, primary_key=True),
        sa.Column("achieved_on", sa.Text, nullable=False),
        schema=SCHEMA,
    )
    op.execute(MARK_SUSPECTS)


def downgrade() -> None:
    op.drop_table("suspected_echoes", schema=SCHEMA)
