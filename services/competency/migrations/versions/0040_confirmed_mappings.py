"""Keep a confirmation in its mapping, which carries nothing without one if its names differ."""

import sqlalchemy as sa
from alembic import op

revision = "competency_0040"
down_revision = "competency_0039"
branch_labels = None
depends_on = None

# The shared schema is migrated last, and takes over the service's history.
OWN_HISTORY = "SELECT vpd, CAST(version AS text) AS key FROM competency.mapping_actions WHERE action = 'confirm'"
SHARED_HISTORY = "SELECT vpd, key FROM settings.audit WHERE history = 'mappings' AND verb = 'confirm'"

# A confirmation was an entry in the history. It covered each mapping of its version, and all that were no wider.
CONFIRM = """
WITH confirmed AS (
    SELECT c.vpd, m FROM (HISTORY) a
    JOIN competency.mapping_versions c ON (c.vpd, CAST(c.version AS text)) = (a.vpd, a.key),
        jsonb_array_elements(c.content -> 'mappings') m
)
UPDATE competency.mapping_versions v SET content = jsonb_set(content, '{mappings}', (
    SELECT jsonb_agg(CASE WHEN EXISTS (
        SELECT FROM confirmed WHERE vpd = v.vpd AND m -> 'certification' = own -> 'certification'
            AND (m -> 'competence_id' = own -> 'competence_id' OR m -> 'competence' = own -> 'competence')
            AND (m -> 'direction' IS NULL OR m -> 'direction' = own -> 'direction')
            AND (m -> 'from' IS NULL OR m ->> 'from' <= own ->> 'from')
            AND (m -> 'until' IS NULL OR own ->> 'until' <= m ->> 'until')
    ) THEN own || jsonb_build_object('confirmed', true) ELSE own END ORDER BY position)
    FROM jsonb_array_elements(content -> 'mappings') WITH ORDINALITY rows(own, position)))
WHERE vpd IN (SELECT vpd FROM confirmed) AND jsonb_array_length(content -> 'mappings') > 0
"""

DERIVE_EVERYONE = (
    "INSERT INTO competency.again (vpd, person_id) SELECT vpd, person_id FROM competency.people ON CONFLICT DO NOTHING"
)


def upgrade() -> None:
    history = OWN_HISTORY if _has_table("competency.mapping_actions") else SHARED_HISTORY
    op.execute(CONFIRM.replace("HISTORY", history))
    if _has_table("console.acknowledgements"):  # it would hide that the mapping has stopped
        op.execute("DELETE FROM console.acknowledgements WHERE what = 'subjects-differ'")
    op.execute(DERIVE_EVERYONE)


def downgrade() -> None:
    """Earlier releases read the same mappings."""


def _has_table(name: str) -> bool:
    return op.get_bind().scalar(sa.text("SELECT to_regclass(:name)"), {"name": name}) is not None
