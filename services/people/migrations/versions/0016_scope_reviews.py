"""Compare restrictions with the people whom they name, and derive everyone again, because offers now lapse."""

from typing import Any

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import JSONB

revision = "people_0016"
down_revision = "people_0015"
branch_labels = None
depends_on = None

REVIEW_RESTRICTIONS = """
UPDATE people.restrictions r SET needs_review = true,
    file_no = COALESCE((SELECT max(file_no) FROM people.people WHERE vpd = r.vpd AND person_id NOT LIKE 'N-%'), 0)
WHERE content ?| ARRAY['include', 'exclude']
"""
DERIVE_EVERYONE = """
INSERT INTO people.again (vpd, person_id, file, file_no) SELECT vpd, person_id, '', 0 FROM people.people
ON CONFLICT DO NOTHING
"""


def upgrade() -> None:
    _add("people", "scope_change", sa.Text(), "", "joins, enters or leaves, once reviewed")
    _add("people", "awaits_answer", sa.Boolean(), "false", "whether a question holds it")
    is_changing = sa.text("scope_change <> ''")
    op.create_index("people_changing_scope", "people", ["vpd"], schema="people", postgresql_where=is_changing)
    _add("restrictions", "targets", JSONB(), "{}", "matched, vacant or asked, for each value")
    _add("restrictions", "file_no", sa.BigInteger(), "0", "ESR's newest complete file")
    _add("restrictions", "needs_review", sa.Boolean(), "false", None)
    op.execute(REVIEW_RESTRICTIONS)
    op.execute(DERIVE_EVERYONE)


def _add(table: str, name: str, kind: sa.types.TypeEngine[Any], default: str, comment: str | None) -> None:
    op.add_column(
        table, sa.Column(name, kind, nullable=False, server_default=default, comment=comment), schema="people"
    )
