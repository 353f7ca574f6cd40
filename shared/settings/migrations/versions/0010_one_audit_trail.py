"""One audit trail in place of seven tables, and of the entries that were still on their way to the console.

Many an action had a row in its service's history and another in the console's trail. The two become one entry.
The services' schemas are migrated first, so their tables are in their last form here.
"""

import hashlib
import secrets

import msgspec
import sqlalchemy as sa
from alembic import op

revision = "settings_0010"
down_revision = "settings_0009"
branch_labels = None
depends_on = None

_CREATE = """
CREATE TABLE settings.audit (
    vpd text NOT NULL, id bigint GENERATED ALWAYS AS IDENTITY, at timestamptz NOT NULL, who text NOT NULL,
    display_name text NOT NULL DEFAULT '', credential text NOT NULL DEFAULT '', action text NOT NULL,
    outcome text NOT NULL DEFAULT 'done', subject text NOT NULL DEFAULT '', why text NOT NULL DEFAULT '',
    people uuid[] NOT NULL DEFAULT '{}', columns text[] NOT NULL DEFAULT '{}',
    before jsonb NOT NULL DEFAULT '{}', after jsonb NOT NULL DEFAULT '{}',
    history text NOT NULL DEFAULT '', key text NOT NULL DEFAULT '', verb text NOT NULL DEFAULT '',
    decided_at timestamptz, details jsonb NOT NULL DEFAULT '{}', PRIMARY KEY (vpd, id));

COMMENT ON COLUMN settings.audit.vpd IS 'empty: about no trust';

COMMENT ON COLUMN settings.audit.people IS 'keyed hashes';

COMMENT ON COLUMN settings.audit.columns IS 'names, never values';

CREATE TABLE settings.staff_keys (vpd text PRIMARY KEY, key bytea NOT NULL);

CREATE TEMPORARY TABLE old (LIKE settings.audit INCLUDING DEFAULTS, source text NOT NULL,
    person_ids text[] NOT NULL DEFAULT '{}') ON COMMIT DROP;

CREATE TEMPORARY TABLE hashes (vpd text, person_id text, hash uuid, PRIMARY KEY (vpd, person_id)) ON COMMIT DROP
"""

# A service's entry was hidden if the console had its own for that request.
_COLLECT = r"""
INSERT INTO settings.staff_keys SELECT vpd, key FROM console.staff_keys;

INSERT INTO old (source, id, vpd, at, who, display_name, credential, action, outcome, subject, people, columns, why)
SELECT 'trail', id, vpd, at, who, display_name, credential,
    left(deed, length(deed) - COALESCE(length(outcome) + 3, 0)), COALESCE(outcome, 'done'),
    CASE WHEN is_people THEN '' ELSE subject END,
    CAST(CASE WHEN is_people THEN string_to_array(subject, ' ') ELSE '{}' END AS uuid[]),
    array_remove(ARRAY["column"], ''), why
FROM console.deeds d,
    LATERAL (SELECT substring(deed FROM ' \((refused|no answer|failed)\)$') AS outcome,
        subject ~ '^[0-9a-f]{32}( [0-9a-f]{32})?$'
            AND NOT EXISTS (SELECT FROM console.actions a WHERE (a.vpd, a.letter) = (d.vpd, d.subject))
            AND NOT EXISTS (SELECT FROM console.dead_letters l WHERE (l.vpd, l.id) = (d.vpd, d.subject))
            AS is_people) parsed
WHERE service = '' OR request_id = '' OR NOT EXISTS (
    SELECT FROM console.deeds own WHERE (own.vpd, own.request_id, own.service) = (d.vpd, d.request_id, ''));

INSERT INTO old (source, id, vpd, at, who, display_name, credential, action, subject, why, columns, before, after,
    history, key, verb, decided_at)
SELECT 'letters', id, vpd, at, who, display_name, credential, action, letter, why,
    ARRAY(SELECT jsonb_array_elements_text(columns)), before, after, 'letters', operation, action, at
FROM console.actions;

UPDATE old SET people = CAST(l.staff AS uuid[]) FROM console.dead_letters l
WHERE (l.vpd, l.id) = (old.vpd, old.subject);

INSERT INTO old (source, id, vpd, at, who, credential, action, subject, why, after)
SELECT 'files', id, vpd, at, who, credential,
    CASE action WHEN 'choose columns' THEN 'staff list: ' ELSE 'files: ' END || action, file, why,
    jsonb_strip_nulls(jsonb_build_object('sha256', NULLIF(sha256, '')))
FROM ingest.actions;

INSERT INTO old (source, id, vpd, at, who, credential, action, subject, why, person_ids, history, key, verb, decided_at,
    details)
SELECT 'people', id, vpd, at, who, credential,
    CASE WHEN action = 'restrict' THEN 'people: restrict' WHEN action LIKE 'link %' THEN 'links: ' || substr(action, 6)
        ELSE 'duplicates: ' || action END,
    CASE action WHEN 'restrict' THEN 'restriction' ELSE '' END, why, string_to_array(subject, ' '),
    CASE action WHEN 'restrict' THEN 'restriction' ELSE 'records' END, subject, action, at, content
FROM people.actions;

INSERT INTO old (source, id, vpd, at, who, credential, action, subject, why, history, key, verb, decided_at)
SELECT history, id, vpd, at, who, credential,
    history || ': ' || CASE WHEN action IN ('ended', 'wrong') THEN 'answer' ELSE action END,
    CASE WHEN action IN ('ended', 'wrong') THEN format('question %s: %s', version, action)
        ELSE 'version ' || version END, why, history, version, action, at
FROM (SELECT 'mappings' AS history, id, vpd, at, who, credential, action, version, why FROM competency.mapping_actions
    UNION ALL
    SELECT 'requirements', id, vpd, at, who, credential, action, version, why FROM competency.requirement_actions) a;

INSERT INTO old (source, id, vpd, at, who, credential, action, subject, why, person_ids, history, key, verb, decided_at,
    details)
SELECT 'decisions', number, vpd, decided_at, who, credential,
    CASE WHEN subject = 'plan' AND decision = 'return to plan' THEN 'plan: return to plan mode'
        WHEN subject = 'plan' AND decision <> 'reject' THEN 'plan: ' || decision
        WHEN decision IN ('release', 'approve') THEN 'approvals: approve'
        WHEN decision IN ('refuse', 'reject') THEN 'approvals: reject'
        WHEN decision = 'revoke' THEN 'guards: revoke approval'
        WHEN decision = 'undo repair' THEN 'reconciliation: undo'
        WHEN decision IN ('accept', 'repair') THEN 'reconciliation: ' || decision
        WHEN decision IN ('hand over', 'give back') THEN 'merger: ' || decision
        WHEN decision = 'raise-numbers' THEN 'completions: number'
        WHEN decision = 'choose' THEN 'matches: link'
        WHEN is_match THEN 'matches: ' || decision
        ELSE 'completions: ' || decision END,
    CASE WHEN subject = person_id THEN '' ELSE COALESCE(details ->> 'stage', subject) END, why,
    array_remove(ARRAY[person_id], NULL), 'decisions', subject, decision, decided_at, details
FROM outbound.decisions,
    LATERAL (SELECT decision IN ('link', 'new', 'undo', 'choose', 'cancel', 'close second account', 'hand over',
        'give back') AS is_match) kind,
    LATERAL (SELECT CASE WHEN is_match OR (decision IN ('accept', 'repair') AND subject <> 'differences') THEN subject
        ELSE details ->> 'person_id' END AS person_id) person
"""

_ADD_UNSENT = sa.text("""
INSERT INTO old (source, id, vpd, at, who, credential, action, outcome, subject, why, person_ids)
SELECT 'trail', 0, vpd, at, who, credential, action, outcome, subject, why, COALESCE(person_ids, '{}')
FROM jsonb_to_record(CAST(CAST(:entry AS text) AS jsonb)) AS e(id text, vpd text, at timestamptz, request_id text,
    who text, credential text, action text, outcome text, why text, subject text, person_ids text[])
WHERE NOT EXISTS (SELECT FROM console.deeds d WHERE d.vpd = e.vpd
    AND (d.entry_id = e.id OR (e.request_id <> '' AND d.request_id = e.request_id AND d.service = '')))
""")

_RENAMED_ACTIONS = {
    "tell again": "resync",
    "files: hand in": "files: upload",
    "guards: release": "approvals: approve",
    "guards: refuse": "approvals: reject",
    "guards: discard": "approvals: discard",
    "revealed names of compliance": "revealed names in a compliance list",
    "downloaded names of compliance": "downloaded names in a compliance list",
}

# Twins are counted from the newest, because the trail began later than the histories and may have been pruned.
_MERGE = """
UPDATE old SET people = ARRAY(SELECT hash FROM hashes h WHERE h.vpd = old.vpd AND h.person_id = ANY(old.person_ids))
WHERE person_ids <> '{}';

UPDATE old SET action = 'sign-in', outcome = 'refused' WHERE action = 'sign-in refused';

CREATE TEMPORARY TABLE twins ON COMMIT DROP AS
WITH ranked AS (
    SELECT source, id, vpd, who, why, action, about,
        row_number() OVER (PARTITION BY source = 'trail', vpd, who, why, action, about ORDER BY id DESC) AS rank
    FROM old, LATERAL (SELECT ARRAY(SELECT unnest(people) WHERE subject = '' ORDER BY 1) AS about) sorted
    WHERE outcome = 'done' AND source <> 'letters' AND id > 0)
SELECT filed.source, vpd, filed.id, listed.id AS listed_id
FROM ranked filed JOIN ranked listed USING (vpd, who, why, action, about, rank)
WHERE filed.source <> 'trail' AND listed.source = 'trail';

UPDATE old SET at = listed.at, display_name = listed.display_name, credential = listed.credential,
    subject = COALESCE(NULLIF(listed.subject, ''), old.subject)
FROM twins JOIN old listed ON (listed.source, listed.vpd, listed.id) = ('trail', twins.vpd, twins.listed_id)
WHERE (old.source, old.vpd, old.id) = (twins.source, twins.vpd, twins.id);

DELETE FROM old USING twins WHERE (old.source, old.vpd, old.id) = ('trail', twins.vpd, twins.listed_id);

INSERT INTO settings.audit (vpd, at, who, display_name, credential, action, outcome, subject, why, people, columns,
    before, after, history, key, verb, decided_at, details)
SELECT vpd, at, who, display_name, replace(credential, 'shared-token-via-console', 'shared-token'), action, outcome,
    subject, why, people, columns, before, after, history, key, verb, decided_at, details
FROM old ORDER BY source, id;

DROP TABLE console.deeds, console.actions, console.staff_keys, ingest.actions, people.actions,
    competency.mapping_actions, competency.requirement_actions, outbound.decisions;

DROP FUNCTION console.deeds_stay()
"""

# The policies come with the grants, because a restore leaves both out.
_PROTECT = """
CREATE INDEX audit_by_time ON settings.audit (vpd, at, id);

CREATE INDEX audit_by_who ON settings.audit (vpd, who, at, id);

CREATE INDEX audit_by_subject ON settings.audit (vpd, subject, id);

CREATE INDEX audit_by_history ON settings.audit (vpd, history, key, id);

CREATE INDEX audit_cancelled_links ON settings.audit (vpd) WHERE verb = 'cancel';

CREATE FUNCTION settings.keep_audit() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE erasable text[] := '{why, before, after, history, key, verb, details}';
BEGIN
    IF current_setting('esrbridge.erasing', true) = 'on' THEN
        IF TG_OP = 'DELETE' THEN
            IF OLD.at < now() - interval '365 days' THEN RETURN OLD; END IF;
        ELSIF to_jsonb(NEW) - erasable = to_jsonb(OLD) - erasable
            AND (NEW.why = OLD.why OR strpos(NEW.why, '[erased]') > 0)
            AND (NEW.before = OLD.before OR strpos(CAST(NEW.before AS text), '[erased]') > 0)
            AND (NEW.after = OLD.after OR strpos(CAST(NEW.after AS text), '[erased]') > 0) THEN
            RETURN NEW;
        END IF;
    END IF;
    RAISE EXCEPTION 'the audit trail is append-only' USING ERRCODE = 'insufficient_privilege';
END $$;

CREATE TRIGGER keep_audit BEFORE UPDATE OR DELETE ON settings.audit
    FOR EACH ROW EXECUTE FUNCTION settings.keep_audit();

ALTER TABLE settings.audit ENABLE ROW LEVEL SECURITY;

ALTER TABLE settings.staff_keys ENABLE ROW LEVEL SECURITY
"""


def upgrade() -> None:
    connection = op.get_bind()
    _run(connection, _CREATE)
    _run(connection, _COLLECT)
    for service in ("ingest", "people", "competency", "outbound", "confirmations"):
        _take_unsent_entries(connection, f"{service}.outbox")
    for old, new in _RENAMED_ACTIONS.items():
        connection.execute(sa.text("UPDATE old SET action = :new WHERE action = :old"), {"old": old, "new": new})
    _hash_people(connection)
    _run(connection, "ANALYZE old, hashes")
    _run(connection, _MERGE)
    _run(connection, _PROTECT)


def _run(connection: sa.Connection, script: str) -> None:
    for statement in script.split(";\n\n"):
        connection.exec_driver_sql(statement)


def _take_unsent_entries(connection: sa.Connection, outbox: str) -> None:
    """Their exchange is gone, so a row that kept them could never be published."""
    query = sa.text(f"SELECT vpd, id, messages FROM {outbox} WHERE position('bridge.audit' IN messages) > 0")
    for row in connection.execute(query).all():
        others = []
        for message in msgspec.msgpack.decode(row.messages):
            if message["exchange"] == "bridge.audit":
                connection.execute(_ADD_UNSENT, {"entry": message["body"].decode()})
            else:
                others.append(message)
        change = f"UPDATE {outbox} SET messages = :messages" if others else f"DELETE FROM {outbox}"
        values = {"vpd": row.vpd, "id": row.id, "messages": msgspec.msgpack.encode(others)}
        connection.execute(sa.text(f"{change} WHERE vpd = :vpd AND id = :id"), values)


def _hash_people(connection: sa.Connection) -> None:
    keys = {row.vpd: row.key for row in connection.execute(sa.text("SELECT vpd, key FROM settings.staff_keys"))}
    query = "SELECT vpd, array_agg(DISTINCT person_id) FROM old, unnest(person_ids) AS person_id GROUP BY vpd"
    for vpd, person_ids in connection.execute(sa.text(query)).all():
        key = keys.get(vpd) or secrets.token_bytes(32)
        texts = (f"staff\x1f{person_id.strip().casefold().removeprefix(f'{vpd}-')}" for person_id in person_ids)
        hashes = [hashlib.blake2b(text.encode(), key=key, digest_size=16).hexdigest() for text in texts]
        values = {"vpd": vpd, "key": key, "person_ids": person_ids, "hashes": hashes}
        connection.execute(_ADD_KEY, values)
        connection.execute(_ADD_HASHES, values)


_ADD_KEY = sa.text("INSERT INTO settings.staff_keys VALUES (:vpd, :key) ON CONFLICT DO NOTHING")
_ADD_HASHES = sa.text(
    "INSERT INTO hashes SELECT :vpd, * FROM unnest(CAST(:person_ids AS text[]), CAST(:hashes AS uuid[]))"
)
