"""Scheduler tables for the retention step, and the narrow exceptions that erasure needs in the append-only tables.

A transaction that sets ``esrbridge.erasing`` may delete an audit entry that is over a year old, blank an entry's
reason, and delete or rewrite the edits of a dead letter. Who did what and when still cannot be changed.
"""

import sqlalchemy as sa
from alembic import op

from shared.db.schemas import nights

revision = "console_0013"
down_revision = "console_0012"
branch_labels = None
depends_on = None

_REFUSALS = {
    "what_was_done_stays": "RAISE EXCEPTION 'what was written down is not changed';",
    "deeds_stay": "RAISE EXCEPTION 'console.deeds is added to only' USING ERRCODE = 'insufficient_privilege';",
}
_EXCEPTIONS = """
IF current_setting('esrbridge.erasing', true) = 'on' THEN
    IF TG_OP = 'DELETE' THEN
        IF TG_TABLE_NAME = 'edits' OR OLD.at < now() - interval '365 days' THEN RETURN OLD; END IF;
    ELSIF TG_TABLE_NAME = 'edits' THEN
        IF to_jsonb(NEW) - 'body' = to_jsonb(OLD) - 'body' THEN RETURN NEW; END IF;
    ELSIF NEW.why = '[erased]' AND to_jsonb(NEW) - 'why' = to_jsonb(OLD) - 'why' THEN
        RETURN NEW;
    END IF;
END IF;
"""


def upgrade() -> None:
    nights.create("console", "scheduled_steps")
    op.add_column("night_runs", sa.Column("credential", sa.Text, nullable=False, server_default=""), schema="console")
    _replace_functions(_EXCEPTIONS)


def downgrade() -> None:
    _replace_functions("")
    nights.drop("console", "scheduled_steps")


def _replace_functions(exceptions: str) -> None:
    for name, refusal in _REFUSALS.items():
        op.execute(
            f"CREATE OR REPLACE FUNCTION console.{name}() RETURNS trigger LANGUAGE plpgsql AS "
            f"$$ BEGIN {exceptions} {refusal} END $$"
        )
