"""Keep every stored organisation as a version, and derive everyone once for short breaks and returners."""

from alembic import op

revision = "people_0014"
down_revision = "people_0013"
branch_labels = None
depends_on = None

KEEP_VERSIONS = """
INSERT INTO people.facts AS held (vpd, entity, key, slice, owner, file, file_no, line, data)
SELECT DISTINCT ON (vpd, key, starts) vpd, 'organisation_version', key, starts, owner, file, f.file_no, f.line, data
FROM people.facts f LEFT JOIN people.deletions d USING (vpd, entity, key),
    concat(data ->> 'effective_from', '/', data ->> 'hierarchy_version_from') AS starts
WHERE entity = 'organisation' AND (d.vpd IS NULL OR (d.file_no, d.line) < (f.file_no, f.line))
ORDER BY vpd, key, starts, f.file_no DESC, f.line DESC
ON CONFLICT (vpd, entity, key, slice) DO UPDATE
SET file = excluded.file, file_no = excluded.file_no, line = excluded.line, data = excluded.data
WHERE (held.file_no, held.line) < (excluded.file_no, excluded.line)
"""

DERIVE_EVERYONE = """
INSERT INTO people.again (vpd, person_id, file, file_no) SELECT vpd, person_id, '', 0 FROM people.people
ON CONFLICT DO NOTHING
"""


def upgrade() -> None:
    op.execute(KEEP_VERSIONS)
    op.execute(DERIVE_EVERYONE)


def downgrade() -> None:
    """The versions stay, and the queue empties by itself."""
