"""The history of erasures, and the check digits that tell an erased person from someone else with their ID."""

import sqlalchemy as sa
from alembic import op

revision = "settings_0004"
down_revision = "settings_0003"
branch_labels = None
depends_on = None


def upgrade() -> None:
    identity = sa.Column("identity", sa.Text, nullable=False, server_default="", comment="check digits; may be empty")
    op.add_column("erased_people", identity, schema="settings")
    op.create_table(
        "erasures",
        sa.Column("vpd", sa.Text, primary_key=True),
        sa.Column("digest", sa.Text, primary_key=True, comment="of the person ID"),
        sa.Column("state", sa.Text, nullable=False, comment="erased, returned, restored or rejected"),
        sa.Column("erased_on", sa.Date, nullable=False, comment="the day of the request"),
        sa.Column("finished_on", sa.Date),
        sa.Column("returned_in", sa.BigInteger, comment="the ESR file that showed that the person is back"),
        sa.Column("changed_at", sa.DateTime(timezone=True), nullable=False, server_default=sa.func.now()),
        sa.Column("is_recorded", sa.Boolean, nullable=False, server_default=sa.false(), comment="outside the database"),
        schema="settings",
    )


def downgrade() -> None:
    op.drop_table("erasures", schema="settings")
    op.drop_column("erased_people", "identity", schema="settings")
