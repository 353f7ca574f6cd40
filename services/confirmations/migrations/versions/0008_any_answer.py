"""Store what identifies an answer that has no reference, the order of completion files, and ESR's texts."""

import sqlalchemy as sa
from alembic import op

revision = "confirmations_0008"
down_revision = "confirmations_0007"
branch_labels = None
depends_on = None

SCHEMA = "confirmations"

COLUMNS = (
    ("items", "file_number", sa.Integer, "0"),
    ("items", "employee_number", sa.Text, ""),
    ("items", "competence_name", sa.Text, ""),
    ("sent_files", "file_number", sa.Integer, "0"),
    ("answers", "employee_number", sa.Text, ""),
    ("answers", "competence_id", sa.Text, ""),
    ("answers", "competence_name", sa.Text, ""),
    ("answers", "achieved_on", sa.Text, ""),
    ("answers", "message_text", sa.Text, ""),
    ("answers", "named_file", sa.Text, ""),
    ("answers", "named_number", sa.Integer, "0"),
    ("answers", "lacks_reference", sa.Boolean, sa.text("false")),
    ("answers", "search", sa.Text, ""),
    ("file_answers", "named_number", sa.Integer, "0"),
    ("file_answers", "message_text", sa.Text, ""),
    ("file_answers", "listed", sa.Integer, "-1"),
    ("file_answers", "seen_lines", sa.Integer, "0"),
    ("cmc_files", "last_sent_number", sa.Integer, "0"),
)
COMMENTS = (
    ("answers", "sent_file", "the completion file that it answers; empty until that is known"),
    ("answers", "head", "the line of its summary"),
    ("answers", "void", "its summary says nothing of records"),
    ("file_answers", "seen_success", "items that its lines answer, counted once the file is complete"),
    ("cmc_files", "prefix", "every record up to this line is here, so the summary above each is certain"),
)


def upgrade() -> None:
    for table, name, kind, default in COLUMNS:
        op.add_column(table, sa.Column(name, kind, nullable=False, server_default=default), schema=SCHEMA)
    op.add_column("cmc_files", sa.Column("received_at", sa.DateTime(timezone=True)), schema=SCHEMA)
    for table, name, comment in COMMENTS:
        op.alter_column(table, name, comment=comment, schema=SCHEMA)


def downgrade() -> None:
    op.drop_column("cmc_files", "received_at", schema=SCHEMA)
    for table, name, _, _ in COLUMNS:
        op.drop_column(table, name, schema=SCHEMA)
