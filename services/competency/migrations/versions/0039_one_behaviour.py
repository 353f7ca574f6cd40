"""Convert what depended on a trust's release or defaults, and derive everyone once under the one set of rules."""

# ruff: noqa: S608 - statements are built from constants

import sqlalchemy as sa
from alembic import op

revision = "competency_0039"
down_revision = "competency_0038"
branch_labels = None
depends_on = None

MAPPINGS = {"mapping_versions": "content", "mapping_state": "configured"}

# Before 0.5, "report" was the default, and so was left out of the stored mappings even if the trust had written it.
CHOSE_TO_REPORT = """
SELECT part FROM (SELECT DISTINCT ON (part) part, said FROM settings.revisions ORDER BY part, revision DESC) latest
WHERE said #>> '{trust,on_removal}' = 'report' AND COALESCE(said #>> '{trust,defaults}', '0.4') = '0.4'
"""

DROP_MARKERS = """
UPDATE competency.decisions SET decision = decision #- '{provenance,ignores_extension}' #- '{provenance,ignores_case}'
WHERE decision -> 'provenance' ?| ARRAY['ignores_extension', 'ignores_case']
"""

# Release 0.3 kept no trace of a completion's first file but the cause of the event that outbound stored.
KEEP_ARRIVALS = """
UPDATE competency.decisions d
SET decision = jsonb_set(d.decision, '{provenance,arrived_in}', c.content #> '{cause,file_no}')
FROM outbound.completions c
WHERE (d.vpd, d.person_id, d.source, d.key) = (c.vpd, c.person_id, 'lms', c.key)
    AND CAST(c.content #>> '{cause,file_no}' AS bigint) BETWEEN 1
        AND CAST(COALESCE(d.decision #>> '{provenance,arrived_in}', d.decision #>> '{version,file_no}') AS bigint) - 1
"""

# An unnumbered file follows a numbered one only if the installation went back to 0.3. Otherwise its name places it.
NUMBER_ANSWERS = """
UPDATE competency.answers a SET file_number = COALESCE((
    SELECT max(e.file_number) FROM competency.answers e
    WHERE (e.vpd, e.person_id, e.key) = (a.vpd, a.person_id, a.key) AND e.sent_file < a.sent_file
        AND e.heard_at <= a.heard_at), 0)
WHERE a.file_number = 0
"""

# Release 0.3 did not know this table when it erased someone.
ERASE_EXEMPTIONS = """
DELETE FROM competency.exemptions e
WHERE NOT EXISTS (SELECT FROM competency.people p WHERE (p.vpd, p.person_id) = (e.vpd, e.person_id))
"""

DERIVE_EVERYONE = """
INSERT INTO competency.again (vpd, person_id)
SELECT vpd, person_id FROM competency.people UNION SELECT vpd, person_id FROM competency.upgrade_queue
ON CONFLICT DO NOTHING
"""


def upgrade() -> None:
    _convert_on_removal()
    op.execute("UPDATE competency.mapping_state SET framework = replace(framework, '+fates', '')")
    op.execute(DROP_MARKERS)
    if _has_table("outbound.completions"):
        op.execute(KEEP_ARRIVALS)
    op.execute(NUMBER_ANSWERS)
    op.execute(ERASE_EXEMPTIONS)
    op.execute(DERIVE_EVERYONE)
    op.drop_table("upgrade_queue", schema="competency")


def downgrade() -> None:
    keys = [sa.Column(name, sa.Text, primary_key=True) for name in ("vpd", "person_id")]
    op.create_table("upgrade_queue", *keys, schema="competency")


def _convert_on_removal() -> None:
    """Write out a choice of ``report``. ``withdraw`` is now the default, which stored mappings leave out."""
    for table, column in MAPPINGS.items():
        update = f"UPDATE competency.{table} SET {column} = {column}"
        if _has_table("settings.revisions"):
            op.execute(
                f"{update} || jsonb_build_object('on_removal', 'report') "
                f"WHERE NOT {column} ? 'on_removal' AND vpd IN ({CHOSE_TO_REPORT})"
            )
        op.execute(f"{update} - 'on_removal' WHERE {column} ->> 'on_removal' = 'withdraw'")


def _has_table(name: str) -> bool:
    return op.get_bind().scalar(sa.text("SELECT to_regclass(:name)"), {"name": name}) is not None
