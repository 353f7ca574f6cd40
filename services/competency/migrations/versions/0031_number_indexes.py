"""Indexes of people by employee number, and of the facts that wait for a number's holder."""

import sqlalchemy as sa
from alembic import op

from shared.db.online import create_index

revision = "competency_0031"
down_revision = "competency_0030"
branch_labels = None
depends_on = None

SCHEMA = "competency"


def upgrade() -> None:
    create_index("staff_by_number", "staff", [sa.text("md5(ltrim(employee_number, '0'))")], schema=SCHEMA)
    create_index("facts_by_number", "facts", ["vpd", "owner"], schema=SCHEMA, where="starts_with(owner, 'employee:')")


def downgrade() -> None:
    op.drop_index("facts_by_number", "facts", schema=SCHEMA)
    op.drop_index("staff_by_number", "staff", schema=SCHEMA)
