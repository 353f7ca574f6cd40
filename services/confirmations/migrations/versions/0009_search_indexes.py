"""Index the items and answers that are matched by their content."""

from alembic import op

from shared.db.online import create_index

revision = "confirmations_0009"
down_revision = "confirmations_0008"
branch_labels = None
depends_on = None

SCHEMA = "confirmations"

INDEXES = (
    ("items_by_employee", "items", ["vpd", "employee_number"], ""),
    ("answers_by_person", "answers", ["vpd", "person_id"], "search <> ''"),
    ("answers_by_employee", "answers", ["vpd", "employee_number"], "search <> ''"),
    ("answers_to_search", "answers", ["vpd", "search", "file", "line"], "search IN ('due', 'missed')"),
)


def upgrade() -> None:
    for name, table, columns, where in INDEXES:
        create_index(name, table, columns, schema=SCHEMA, where=where)


def downgrade() -> None:
    for name, table, _, _ in INDEXES:
        op.drop_index(name, table, schema=SCHEMA)
