"""Finds completions by their reference, whoever they are for."""

from alembic import op

revision = "competency_0043"
down_revision = "competency_0042"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.execute(
        "CREATE INDEX facts_by_reference ON competency.facts (vpd, ltrim(lower(data ->> 'reference'), '0')) "
        "WHERE entity = 'completion'"
    )


def downgrade() -> None:
    op.drop_index("facts_by_reference", schema="competency")
