"""Keep every hold in ``held_changes``, and forget the lists that only a decision by count could refer to."""

from importlib import import_module

from alembic import op

revision = "outbound_0057"
down_revision = "outbound_0056"
branch_labels = None
depends_on = None

SCHEMA = "outbound"

TO_LATER = import_module("services.outbound.migrations.versions.0039_hand_over").TO_LATER

# If 0.2 wrote last, the trigger has yet to hand over what it approved, revoked and held.
LAST_HAND_OVER = f"""
DO $$ BEGIN
    DELETE FROM outbound.counters WHERE (vpd, name) = ('', 'last written by 0.2');
    IF FOUND THEN {TO_LATER} END IF;
END $$
"""  # noqa: S608 - made of constants
MOVE_SURGES = """
INSERT INTO outbound.held_changes (vpd, kind, key, person_id, fingerprint, subject, before, after, state, since)
SELECT vpd, kind, key, person_id, fingerprint, subject, before, after, state, since FROM outbound.held_surges
"""


def upgrade() -> None:
    op.execute("DROP FUNCTION outbound.hand_over() CASCADE")
    op.execute(LAST_HAND_OVER)
    op.drop_table("suspension_approvals", schema=SCHEMA)

    op.execute(MOVE_SURGES)
    op.drop_table("held_surges", schema=SCHEMA)
    op.create_index("held_changes_of_people", "held_changes", ["vpd", "person_id"], schema=SCHEMA)

    op.execute("DELETE FROM outbound.hold_lists WHERE shown_at IS NULL")
    op.alter_column("hold_lists", "shown_at", nullable=False, schema=SCHEMA)
    op.drop_column("hold_lists", "created_at", schema=SCHEMA)
    op.drop_column("hold_lists", "is_decided", schema=SCHEMA)
