"""Have what ESR removed under the earlier default, ``on_removal: report``, judged again by the trust's setting.

Those deliveries go back one revision, so that the event which ``competency`` republishes applies. A copy that somebody
chose to keep stays.
"""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0061"
down_revision = "outbound_0060"
branch_labels = None
depends_on = None

# Not every release marked the rows of a rejection, so a trust that has rejected withdrawals keeps all its copies.
OUTDATE_REMOVALS = """
UPDATE outbound.deliveries d SET revision = revision - 1
WHERE state = 'withdrawn' AND ended = 'reported' AND there
    AND NOT EXISTS (SELECT FROM outbound.decisions r
        WHERE (r.vpd, r.subject, r.decision) = (d.vpd, 'lms-withdrawals', 'reject'))
    AND NOT EXISTS (SELECT FROM outbound.accepted_differences a, jsonb_array_elements(d.written) copy
        WHERE (a.vpd, a.person_id) = (d.vpd, d.person_id) AND a.id = left(md5(
            concat_ws('/', d.person_id, d.key, copy ->> 'certification', copy ->> 'completed_on')), 16))
RETURNING vpd
"""

REQUEST_REPUBLISHING = """
INSERT INTO competency.retellings (vpd, part, after, asked_at, who, why)
VALUES (:vpd, 'decisions', '', now(), 'ESR Bridge', 'the upgrade') ON CONFLICT (vpd, part) DO UPDATE SET after = ''
"""


def upgrade() -> None:
    connection = op.get_bind()
    for vpd in sorted(set(connection.scalars(sa.text(OUTDATE_REMOVALS)))):
        connection.execute(sa.text(REQUEST_REPUBLISHING), {"vpd": vpd})
