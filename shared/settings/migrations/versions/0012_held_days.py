"""Move the days on which suspensions were held to the audit trail, which has the decisions about them."""

from alembic import op

revision = "settings_0012"
down_revision = "settings_0011"
branch_labels = None
depends_on = None

MOVE_DAYS = """
INSERT INTO settings.audit (vpd, at, who, action, subject, after)
SELECT vpd, held_at, 'ESR Bridge', 'suspensions held', concat(suspensions, ' of ', accounts, ' accounts, on ', day),
    jsonb_strip_nulls(jsonb_build_object('released_at', released_at))
FROM outbound.guards ORDER BY vpd, day
"""


def upgrade() -> None:
    op.execute(MOVE_DAYS)
    op.drop_table("guards", schema="outbound")
