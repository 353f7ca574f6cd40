"""Keep the employee numbers that ESR has replaced, so that a person is still found by them."""

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects.postgresql import ARRAY

revision = "people_0015"
down_revision = "people_0014"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "employee numbers that ESR has replaced"
    op.add_column("people", sa.Column("former_numbers", ARRAY(sa.Text), comment=comment), schema="people")
