"""Derive again the people for whom the bridge's own withdrawal was reported as a change in ESR."""

from alembic import op

revision = "competency_0018"
down_revision = "competency_0017"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.execute(
        "INSERT INTO competency.again (vpd, person_id) SELECT DISTINCT vpd, person_id FROM competency.decisions "
        "WHERE answer LIKE 'withdrawal %' AND verdict = 'to_esr' ON CONFLICT DO NOTHING"
    )


def downgrade() -> None:
    """The queue needs no change."""
