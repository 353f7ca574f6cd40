"""When ESR moves an assignment to another person, both people are derived again, even after a failure."""

from collections.abc import Mapping
from typing import Any

import pytest

from tests.service.people.rig import assignment, people_rigs, person


async def test_former_owner_is_derived_even_if_the_batch_failed_once(
    database: str, passwords: Mapping[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: Any) -> None:
        raise ConnectionError

    async with people_rigs(database, passwords) as (rig,):
        await rig.process(person("1"), person("2"), assignment("1", "81"))
        assert [job.assignment_id for job in (await rig.person("1")).jobs] == ["81"]
        corrected = rig.messages(assignment("2", "81"))
        with monkeypatch.context() as patch:
            patch.setattr(rig.people.deriver, "update_people", fail)
            with pytest.raises(ConnectionError):
                await rig.people.on_records(corrected)
        await rig.people.on_records(corrected)
        await rig.run_until_idle()
        jobs = {
            person_id: [job.assignment_id for job in (await rig.person(person_id)).jobs] for person_id in ("1", "2")
        }
        assert jobs == {"1": [], "2": ["81"]}
