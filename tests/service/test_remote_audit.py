"""A command against a running service leaves an audit entry in the console, by way of RabbitMQ."""

import json

import pytest
from sqlalchemy import insert, select

from services.people.schema import PEOPLE
from shared.audit.schema import AUDIT
from shared.db.engine import make_engine
from tests.service.harness import listening

PERSON = {"person_id": "1", "state": "employee", "ni_number": "QQ123456C"}


@pytest.fixture
async def engine(module_database):
    engine = make_engine(module_database, name="test")
    yield engine
    await engine.dispose()


async def test_people_show_is_audited_as_a_view_or_a_reveal(serve, engine, monkeypatch):
    async with engine.begin() as connection:
        row = {"vpd": "991", "person_id": "1", "state": "employee", "revision": 1, "file_no": 1, "person": PERSON}
        await connection.execute(insert(PEOPLE), row)

    async def read_audit():
        async with engine.connect() as connection:
            return [(entry.vpd, entry.who, entry.action) for entry in await connection.execute(select(AUDIT))]

    async with serve("people") as people, listening(people) as address:
        monkeypatch.setenv("LOGNAME", "kim")
        (masked,) = json.loads(await address.run("people show", "1", "--trust", "991"))
        monkeypatch.setenv("LOGNAME", "sam")
        (revealed,) = json.loads(await address.run("people show", "1", "--trust", "991", "--reveal"))
        assert (masked["ni_number"], revealed["ni_number"]) == ("***", "QQ123456C")
        assert await read_audit() == [("991", "kim", "viewed people"), ("991", "sam", "revealed a person")]
