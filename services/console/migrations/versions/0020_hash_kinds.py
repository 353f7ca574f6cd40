"""Index every dead letter again, with a different hash for each kind of number.

A person ID's hash keeps its value. Until now an employee number with the same digits had it too.
"""

import hashlib
import json
import re
import secrets
from collections.abc import Iterator

import msgspec
import sqlalchemy as sa
from alembic import op

revision = "console_0020"
down_revision = "console_0019"
branch_labels = None
depends_on = None

KINDS = {
    "person_id": "id",
    "employee_number": "employee",
    "applicant_number": "applicant",
    "assignment_number": "assignment",
}
EMPLOYEE_PREFIX = "employee:"
EMPLOYEE_NUMBER = re.compile(r"'?0*([1-9][0-9]{0,9})(?:-[0-9]{1,3}|\.0+)?")
MAX_DEPTH = 6
KEY_BYTES = 32

NEXT_LETTERS = sa.text("""
SELECT vpd, id, message, ARRAY(SELECT body FROM console.edits e WHERE (e.vpd, e.letter) = (d.vpd, d.id)) AS edits
FROM console.dead_letters d WHERE (vpd, id) > (:vpd, :id) ORDER BY vpd, id LIMIT 500
""")

GET_KEY = sa.text("""
INSERT INTO console.staff_keys AS held (vpd, key) VALUES (:vpd, :key)
ON CONFLICT (vpd) DO UPDATE SET key = held.key RETURNING key
""")

INDEX = sa.text("""
WITH indexed AS (
    INSERT INTO console.letter_staff (vpd, hash, letter) SELECT :vpd, unnest(CAST(:staff AS text[])), :id
)
UPDATE console.dead_letters SET staff = CAST(:staff AS text[]) WHERE (vpd, id) = (:vpd, :id)
""")


def upgrade() -> None:
    connection = op.get_bind()
    op.execute("DELETE FROM console.letter_staff")
    keys: dict[str, bytes] = {}
    last = {"vpd": "", "id": ""}
    while rows := connection.execute(NEXT_LETTERS, last).all():
        indexed = []
        for row in rows:
            if row.vpd not in keys:
                new_key = {"vpd": row.vpd, "key": secrets.token_bytes(KEY_BYTES)}
                keys[row.vpd] = bytes(connection.execute(GET_KEY, new_key).scalar_one())
            numbers = _list_numbers(row.vpd, row.message, row.edits)
            staff = sorted({_hash(keys[row.vpd], row.vpd, kind, value) for kind, value in numbers})
            indexed.append({"vpd": row.vpd, "id": row.id, "staff": staff})
        connection.execute(INDEX, indexed)
        last = {"vpd": rows[-1].vpd, "id": rows[-1].id}


def _list_numbers(vpd: str, packed: bytes, edits: list[bytes]) -> Iterator[tuple[str, str]]:
    message = msgspec.msgpack.decode(packed)
    for body in (message["body"], *edits):
        for record in _find_records(_parse(body), MAX_DEPTH):
            fields = {name: value.strip() for name, value in record.items() if isinstance(value, str) and value.strip()}
            yield from _read_record(vpd, message["type"], fields)


def _parse(body: bytes) -> object:
    try:
        return json.loads(body)
    except ValueError:
        return None


def _find_records(data: object, depth: int) -> Iterator[dict[str, object]]:
    if isinstance(data, dict) and depth:
        yield data
        for value in data.values():
            yield from _find_records(value, depth - 1)
    elif isinstance(data, list) and depth:
        for item in data:
            yield from _find_records(item, depth - 1)


def _read_record(vpd: str, message_type: str, fields: dict[str, str]) -> Iterator[tuple[str, str]]:
    if message_type.startswith("non_staff."):
        if "reference" in fields:
            yield "id", f"N-{fields['reference']}"
        return
    for name, kind in KINDS.items():
        if name in fields:
            yield _read_owner(fields[name]) if kind == "id" else (kind, fields[name])
    if idnumber := fields.get("user_idnumber"):
        trust, _, owner = idnumber.partition("-")
        yield _read_owner(owner) if trust == vpd and owner else ("lms", idnumber)


def _read_owner(owner: str) -> tuple[str, str]:
    return ("employee", owner.removeprefix(EMPLOYEE_PREFIX)) if owner.startswith(EMPLOYEE_PREFIX) else ("id", owner)


def _hash(key: bytes, vpd: str, kind: str, value: str) -> str:
    folded = "".join(value.lower().split())
    if kind == "id":
        text = "staff\x1f" + value.strip().casefold().removeprefix(f"{vpd}-")
    elif kind == "employee" and (match := EMPLOYEE_NUMBER.fullmatch(folded)):
        text = f"employee\x1f{match[1]}"
    else:
        text = f"{kind}\x1f{folded.lstrip('0') or '0'}"
    return hashlib.blake2b(text.encode(), key=key, digest_size=16).hexdigest()
