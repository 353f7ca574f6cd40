import json

import pytest

from shared.network.service_client import ServiceClient
from tests.support.cli import run_cli

MONTH = {"id": "2026-03", "kind": "month", "day": "2026-03-31", "made_at": "2026-04-01T06:00:00+01:00"}
MONTH |= {"version": "a", "verified": True, "notes": [], "tables": ["requirements"]}
TABLE = "\ufefftrust,day,person_id,requirement_id\r\n".encode()


@pytest.fixture
def fetch(monkeypatch, tmp_path):
    async def call(_client, operation, **_fields):
        return operation.parse(MONTH)

    async def stream(_client, _operation, **_fields):
        yield TABLE

    monkeypatch.setattr(ServiceClient, "call", call)
    monkeypatch.setattr(ServiceClient, "stream", stream)
    command = ("reports", "tables", "fetch", "http://127.0.0.1", "--trust", "999", "--output", tmp_path)
    return lambda code: run_cli(*command, code=code, env={"ESRBRIDGE_API_TOKEN": "token"})


@pytest.mark.parametrize("name", ["tasks.csv", "requirements.csv", "set.json"])
def test_a_users_own_file_is_kept_even_beside_an_earlier_set(fetch, tmp_path, name):
    fetch(0)
    (tmp_path / name).write_text('{"mine": 1}')

    assert f"{name} exists" in fetch(2).stderr
    assert (tmp_path / name).read_text() == '{"mine": 1}'


def test_no_table_of_an_earlier_set_is_left(fetch, tmp_path):
    (tmp_path / "set.json").write_text(json.dumps(MONTH))
    (tmp_path / "names.csv").write_bytes(TABLE)

    fetch(0)

    assert sorted(path.name for path in tmp_path.iterdir()) == ["requirements.csv", "set.json"]
