"""Lets an erasure remove a person from the reason for an edit of someone else's dead letter."""

from alembic import op

revision = "console_0021"
down_revision = "console_0020"
branch_labels = None
depends_on = None

_KEEP_EDITS = """
CREATE OR REPLACE FUNCTION console.what_was_done_stays() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF current_setting('esrbridge.erasing', true) = 'on' THEN
        IF TG_OP = 'DELETE' THEN RETURN OLD; END IF;
        IF to_jsonb(NEW) - 'body' - 'why' = to_jsonb(OLD) - 'body' - 'why'
            AND (NEW.why = OLD.why OR strpos(NEW.why, '[erased]') > 0) THEN
            RETURN NEW;
        END IF;
    END IF;
    RAISE EXCEPTION 'what was written down is not changed';
END $$
"""


def upgrade() -> None:
    op.execute(_KEEP_EDITS)
