"""Have every trust's accounts and unsent completions judged once by the rules that all trusts now share."""

import sqlalchemy as sa
from alembic import op

revision = "outbound_0060"
down_revision = "outbound_0059"
branch_labels = None
depends_on = None

SCHEMA = "outbound"

# No settings have this fingerprint, so the next start requeues the accounts and outdates the plans.
MARK_POLICIES = "UPDATE outbound.policies SET fingerprint = '', has_unchecked_links = link_rules < 1"

# These waited for an operator's resend. They now go without the faulty value, if the limit on completions admits them.
REQUEUE_UNSENDABLE = """
UPDATE outbound.completions SET approved_revision = -1, look_on = '0001-01-01'
WHERE state = 'unsendable' AND fault_column IN ('certification_method', 'source_course')
    AND NOT (asked OR withdrawn OR barred)
"""

# Whoever has not set ``lms.plugin.assign`` stops assigning, and is offered the removal of the bridge's assignments.
FORGET_ASSIGNING = "DELETE FROM outbound.counters WHERE name = 'assigned before 0.4'"


def upgrade() -> None:
    comment = "whether its links rest on enough evidence is unknown"
    column = sa.Column("has_unchecked_links", sa.Boolean, nullable=False, server_default=sa.false(), comment=comment)
    op.add_column("policies", column, schema=SCHEMA)
    op.execute(MARK_POLICIES)
    op.drop_column("policies", "link_rules", schema=SCHEMA)
    op.execute(REQUEUE_UNSENDABLE)
    op.execute(FORGET_ASSIGNING)
    for name in ("unapproved", "repaired_on"):  # the holds count the day's repairs
        op.drop_column("reconciliations", name, schema=SCHEMA)
