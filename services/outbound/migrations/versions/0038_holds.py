"""One table for all changes that wait for approval, filled from what each guard was holding."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql

revision = "outbound_0038"
down_revision = "outbound_0037"
branch_labels = None
depends_on = None

# A fingerprint is filled in when the hold is next read. Only an approval needs one before that.
FILL_HOLDS = """
INSERT INTO outbound.held_changes (vpd, kind, key, person_id, fingerprint, state)
SELECT vpd, 'suspensions', person_id, person_id,
    COALESCE(NULLIF(last_day, ''), 'from ' || to_char(day, 'YYYY-MM-DD')), 'scheduled'
FROM outbound.suspension_approvals
UNION ALL
SELECT vpd, 'suspensions', person_id, person_id, '', 'held' FROM outbound.accounts a
WHERE closes_on <= (SELECT max(day) FROM outbound.guards g WHERE g.vpd = a.vpd AND released_at IS NULL)
    AND NOT CAST(seen->>'suspended' AS boolean) AND NOT released AND NOT lms_suspends
    AND (dirty OR look_on <= closes_on)
    AND NOT EXISTS (SELECT FROM outbound.suspension_approvals p WHERE (p.vpd, p.person_id) = (a.vpd, a.person_id)
        AND p.last_day = COALESCE(a.person->>'termination_date', ''))
UNION ALL
SELECT vpd, 'lms-withdrawals', person_id || '/' || key, person_id, '', 'held' FROM outbound.deliveries
WHERE state = 'held'
UNION ALL
SELECT vpd, 'esr-withdrawals', person_id || '/' || key, person_id, '', 'held' FROM outbound.completions
WHERE code = 'O105' AND withdrawn AND NOT barred
UNION ALL
SELECT vpd, 'repairs', id, person_id, '', 'held' FROM outbound.differences WHERE state = 'held'
ON CONFLICT DO NOTHING
"""
NOTE_CHECKS = """
INSERT INTO outbound.counters (vpd, name, value)
SELECT DISTINCT vpd, 'checked ' || part, 1 FROM outbound.reconciliations, unnest(ARRAY['accounts', 'training']) part
WHERE NOT is_dry_run AND result->>part IS NOT NULL AND vpd NOT IN (
    SELECT vpd FROM outbound.differences WHERE state = 'found' AND NOT is_approved)
"""


def upgrade() -> None:
    texts = ("person_id", "fingerprint", "subject", "before", "after")
    op.create_table(
        "held_changes",
        *(sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "kind", "key")),
        *(sa.Column(name, sa.Text, nullable=False, server_default="") for name in texts),
        sa.Column("state", sa.Text, nullable=False, comment="held, rejected, approved, scheduled or withheld"),
        sa.Column("since", sa.DateTime(timezone=True)),
        schema="outbound",
    )
    comment = "a later decision has been made"
    op.create_table(
        "hold_lists",
        *(sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "hold", "checksum")),
        sa.Column("digests", postgresql.ARRAY(sa.Text), nullable=False),
        sa.Column("created_at", sa.DateTime(timezone=True), nullable=False),
        sa.Column("shown_at", sa.DateTime(timezone=True)),
        sa.Column("is_decided", sa.Boolean, nullable=False, server_default=sa.false(), comment=comment),
        schema="outbound",
    )
    op.execute(FILL_HOLDS)
    op.execute(NOTE_CHECKS)
    comment = "administrator, if the bridge found it so"
    column = sa.Column("suspended_by", sa.Text, nullable=False, server_default="", comment=comment)
    op.add_column("accounts", column, schema="outbound")
    since = sa.Column("pending_since", sa.DateTime(timezone=True), comment="since when it has always had work due")
    op.add_column("sites", since, schema="outbound")


def downgrade() -> None:
    op.drop_column("sites", "pending_since", schema="outbound")
    op.drop_column("accounts", "suspended_by", schema="outbound")
    op.drop_table("hold_lists", schema="outbound")
    op.drop_table("held_changes", schema="outbound")
