"""List what earlier releases emptied in the jobs that they adopted, so that an operator can put it back."""

from alembic import op

revision = "outbound_0044"
down_revision = "outbound_0043"
branch_labels = None
depends_on = None

LIST_EMPTIED = """
INSERT INTO outbound.earlier_values (vpd, cause, person_id, kind, key, value)
SELECT e.vpd, 'repair', e.person_id, 'drift', 'emptied-jobs:' || e.key, jsonb_build_object(
    'person_id', e.person_id, 'kind', 'drift', 'key', 'emptied-jobs:' || e.key, 'overwritten_on', current_date,
    'drift', jsonb_build_object(
        'person_id', e.person_id, 'code', 'job-changed', 'kind', 'job', 'reference', e.key, 'values', lost.edits,
        'job', (e.value->'adopted_job') || jsonb_build_object('fills', lost.names, 'only_fills', true)))
FROM outbound.earlier_values e JOIN outbound.accounts a USING (vpd, person_id)
CROSS JOIN LATERAL (
    SELECT jsonb_agg(f.name) AS names, jsonb_agg(jsonb_build_array(
        f.name, COALESCE(NULLIF(e.value->'adopted_job'->'job'->>f.name, ''), '(no ID number)'), '')) AS edits
    FROM (VALUES ('organisation', 'organisationid'), ('position', 'positionid'), ('manager', 'managerjaid')) f(name, id)
    WHERE a.jobs->e.key->>f.name = ''
        AND CAST(NULLIF(e.value->'adopted_job'->>'snapshot', '') AS jsonb)->>f.id <> '0') lost
WHERE (e.cause, e.kind) = ('link', 'job') AND lost.names IS NOT NULL
ON CONFLICT DO NOTHING
"""


def upgrade() -> None:
    op.execute(LIST_EMPTIED)


def downgrade() -> None:
    op.execute("DELETE FROM outbound.earlier_values WHERE cause = 'repair' AND starts_with(key, 'emptied-jobs:')")
