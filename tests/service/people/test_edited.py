"""A record that failed after it was stored can still be edited; the edit replaces it."""

from collections.abc import Mapping
from typing import Any

import msgspec
import pytest

from shared import records
from tests.service.people.rig import assignment, people_rigs, person


async def test_edit_replaces_a_stored_record_whose_derivation_failed(
    database: str, passwords: Mapping[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: Any) -> None:
        raise RuntimeError

    async with people_rigs(database, passwords) as (rig,):
        await rig.process(person("1"), person("2"))
        (original,) = rig.messages(assignment("1", "81", effective_start="2062-01-01"))
        with monkeypatch.context() as patch:
            patch.setattr(rig.people.deriver, "update_people", fail)
            with pytest.raises(RuntimeError):
                await rig.people.on_records([original])
        edited = msgspec.structs.replace(original, body=records.encode(assignment("2", "81")[1]), replay=1)
        await rig.people.on_records([edited])
        await rig.run_until_idle()
        stored = [row for row in await rig.rows("facts", "entity, slice, owner") if row[0] == "assignment"]
        assert stored == [("assignment", "2020-01-01", "2")]
        assert [job.assignment_id for job in (await rig.person("2")).jobs] == ["81"]
