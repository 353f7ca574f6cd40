"""Turn the suspected echoes whose completion still stands into differences, and keep their acceptances."""

import hashlib

import sqlalchemy as sa
from alembic import op

revision = "outbound_0058"
down_revision = "outbound_0057"
branch_labels = None
depends_on = None

CODE = "echoed-to-esr"

SUSPECTS = """
SELECT s.vpd, s.person_id, s.key, s.achieved_on, COALESCE(c.content->>'certification', '') AS certification
FROM outbound.suspected_echoes s JOIN outbound.completions c USING (vpd, person_id, key)
WHERE NOT (c.withdrawn OR c.barred) AND c.content->>'achieved_on' = s.achieved_on
"""
ADD_DIFFERENCE = """
INSERT INTO outbound.differences (vpd, person_id, id, code, change, facts, state, found_at, is_approved, run, refusal)
VALUES (:vpd, :person_id, :id, :code, jsonb_build_object(
    'person_id', CAST(:person_id AS text), 'code', CAST(:code AS text), 'kind', 'certification',
    'reference', CAST(:certification AS text), 'completed_on', CAST(:achieved_on AS text),
    'lms_completed_on', '', 'source_person_id', '', 'source_key', CAST(:key AS text)),
    :facts, 'conflict', now(), false, 0, '')
"""
KEEP_ACCEPTANCE = """
UPDATE outbound.accepted_differences SET id = :id, facts = :facts WHERE vpd = :vpd AND person_id = :person_id
    AND id = left(md5(concat_ws('/', person_id, 'echo', CAST(:key AS text))), 16)
"""


def make_digest(*parts: str) -> str:
    return hashlib.blake2b("\n".join(parts).encode(), digest_size=8).hexdigest()


def upgrade() -> None:
    connection = op.get_bind()
    facts = make_digest("", "", "", "False")
    for row in connection.execute(sa.text(SUSPECTS)).all():
        difference_id = make_digest(row.person_id, CODE, row.certification, row.achieved_on, row.key)
        values = row._asdict() | {"id": difference_id, "code": CODE, "facts": facts}
        connection.execute(sa.text(ADD_DIFFERENCE), values)
        connection.execute(sa.text(KEEP_ACCEPTANCE), values)
    op.drop_table("suspected_echoes", schema="outbound")
