"""Keeps the holds true while release 0.2 takes turns with a later one, during an upgrade or after going back.

0.2 does not know ``held_changes``, and fails on the kinds of difference that were added since. It cannot be changed, so
a trigger converts the state whenever the other release starts to write. Both write to ``sites`` before any LMS work.
"""

from importlib import import_module

from alembic import op

revision = "outbound_0039"
down_revision = "outbound_0038"
branch_labels = None
depends_on = None

FILL_HOLDS = import_module("services.outbound.migrations.versions.0038_holds").FILL_HOLDS

_FINGERPRINT = "COALESCE(NULLIF(p.last_day, ''), 'from ' || to_char(p.day, 'YYYY-MM-DD'))"
_IS_SAME_APPROVAL = f"""(h.vpd, h.kind, h.key, h.state) = (p.vpd, 'suspensions', p.person_id, 'scheduled')
    AND h.fingerprint = {_FINGERPRINT}"""

# The next reconciliation of the later release finds these differences again, and holds them as it does the first time.
# 0.2 counts a held suspension towards its limit only while the account is marked as pending.
TO_EARLIER = f"""
DELETE FROM outbound.differences WHERE state = 'undoing' OR code NOT IN (
    'account-missing', 'account-unneeded', 'idnumber-changed', 'account-open', 'account-changed', 'rehire-suspended',
    'copy-missing', 'copy-removed', 'copy-redated', 'copy-retired', 'copy-left-over', 'copy-kept', 'copy-not-withdrawn',
    'copy-gone', 'echoed-to-esr', 'completion-missing', 'completion-restored', 'completion-back', 'completion-removed');
DELETE FROM outbound.counters WHERE starts_with(name, 'checked ')
    AND name NOT IN ('checked accounts', 'checked training');
DELETE FROM outbound.suspension_approvals p WHERE NOT EXISTS (
    SELECT FROM outbound.held_changes h WHERE {_IS_SAME_APPROVAL});
UPDATE outbound.accounts a SET dirty = true FROM outbound.held_changes h
WHERE (h.vpd, h.kind, h.key) = (a.vpd, 'suspensions', a.person_id) AND h.state IN ('held', 'rejected');
"""  # noqa: S608 - made of constants
TO_LATER = f"""
DELETE FROM outbound.held_changes h WHERE state = 'scheduled' AND NOT EXISTS (
    SELECT FROM outbound.suspension_approvals p WHERE {_IS_SAME_APPROVAL});
{FILL_HOLDS};
"""  # noqa: S608 - made of constants
HAND_OVER = f"""
CREATE FUNCTION outbound.hand_over() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF pg_trigger_depth() > 1 THEN
        RETURN NULL;
    ELSIF current_setting('application_name') = 'esrbridge-outbound' THEN  -- later releases add their version
        INSERT INTO outbound.counters (vpd, name, value) VALUES ('', 'last written by 0.2', 1) ON CONFLICT DO NOTHING;
        IF FOUND THEN {TO_EARLIER} END IF;
    ELSIF starts_with(current_setting('application_name'), 'esrbridge-outbound ') THEN
        DELETE FROM outbound.counters WHERE (vpd, name) = ('', 'last written by 0.2');
        IF FOUND THEN {TO_LATER} END IF;
    END IF;
    RETURN NULL;
END $$
"""  # noqa: S608 - made of constants


def upgrade() -> None:
    op.execute(HAND_OVER)
    for table in ("sites", "suspension_approvals"):
        op.execute(
            f"CREATE TRIGGER hand_over BEFORE INSERT OR UPDATE OR DELETE ON outbound.{table} "
            "FOR EACH STATEMENT EXECUTE FUNCTION outbound.hand_over()"
        )


def downgrade() -> None:
    op.execute("DROP FUNCTION outbound.hand_over() CASCADE")
