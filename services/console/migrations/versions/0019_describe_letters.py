"""Give a cause and the hashes of its staff numbers to each dead letter that lacks them. Search and erasure need both.

The hash of a record's own key needs the trust's profile, so it stays empty. It only improves a replay's forecast.
"""

import hashlib
import json
import secrets
from collections.abc import Iterator

import msgspec
import sqlalchemy as sa
from alembic import op

revision = "console_0019"
down_revision = "console_0018"
branch_labels = None
depends_on = None

STAFF_NUMBER_FIELDS = ("person_id", "employee_number", "applicant_number", "assignment_number", "user_idnumber")
NUMBER_PREFIX = "employee:"
MAX_DIGITS = 10
MAX_DEPTH = 6
KEY_BYTES = 32

UNDESCRIBED = sa.text("SELECT vpd, id, message, edited FROM console.dead_letters WHERE cause = '' LIMIT 500")

GET_KEY = sa.text("""
INSERT INTO console.staff_keys AS held (vpd, key) VALUES (:vpd, :key)
ON CONFLICT (vpd) DO UPDATE SET key = held.key RETURNING key
""")

DESCRIBE = sa.text("""
WITH indexed AS (
    INSERT INTO console.letter_staff (vpd, hash, letter) SELECT :vpd, unnest(CAST(:staff AS text[])), :id
    ON CONFLICT DO NOTHING
)
UPDATE console.dead_letters SET cause = concat_ws(':', code, queue, type), staff = CAST(:staff AS text[])
WHERE (vpd, id) = (:vpd, :id)
""")


def upgrade() -> None:
    connection = op.get_bind()
    keys: dict[str, bytes] = {}
    while rows := connection.execute(UNDESCRIBED).all():
        for row in rows:
            if row.vpd not in keys:
                new_key = {"vpd": row.vpd, "key": secrets.token_bytes(KEY_BYTES)}
                keys[row.vpd] = bytes(connection.execute(GET_KEY, new_key).scalar_one())
            bodies = (msgspec.msgpack.decode(row.message)["body"], row.edited or b"")
            numbers = {number for body in bodies for number in _find_numbers(_parse(body), MAX_DEPTH)}
            staff = sorted({_hash(keys[row.vpd], row.vpd, number) for number in numbers})
            connection.execute(DESCRIBE, {"vpd": row.vpd, "id": row.id, "staff": staff})
    op.drop_index("dead_letters_undescribed", "dead_letters", schema="console")


def downgrade() -> None:
    op.execute("CREATE INDEX dead_letters_undescribed ON console.dead_letters (vpd, id) WHERE cause = ''")


def _parse(body: bytes) -> object:
    try:
        return json.loads(body)
    except ValueError:
        return None


def _find_numbers(data: object, depth: int) -> Iterator[str]:
    if isinstance(data, dict) and depth:
        for name, value in data.items():
            if name in STAFF_NUMBER_FIELDS and isinstance(value, str) and value.strip():
                number = value.partition(NUMBER_PREFIX)[2]
                yield from [number.zfill(length) for length in range(1, MAX_DIGITS + 1)] if number else [value]
            else:
                yield from _find_numbers(value, depth - 1)
    elif isinstance(data, list) and depth:
        for item in data:
            yield from _find_numbers(item, depth - 1)


def _hash(key: bytes, vpd: str, number: str) -> str:
    normalised = number.strip().casefold().removeprefix(f"{vpd}-")
    return hashlib.blake2b(f"staff\x1f{normalised}".encode(), key=key, digest_size=16).hexdigest()
