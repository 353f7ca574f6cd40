"""ESR may correct whose training a record is, which moves it from one person to another."""

from collections.abc import Mapping

from shared import events
from tests.service.competency.compliance_rig import FIRE, achieved, completed, person, running_rig


async def test_reassigned_training_is_rederived_for_both_people(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"), person("2"))
        await rig.deliver_records(achieved("1", FIRE, "2025-01-10", key="K"))
        assert await rig.rows("decisions", "person_id, verdict") == [("1", "certification")]
        await rig.deliver_records(achieved("2", FIRE, "2025-01-10", key="K"))
        assert await rig.rows("decisions", "person_id, verdict") == [("1", "removed"), ("2", "certification")]


async def test_mirror_ends_only_when_its_last_esr_record_is_deleted(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(completed("1", "FIRE", "2026-03-02"))
        twice = [achieved("1", FIRE, "2026-03-02", key=key) for key in ("K1", "K2")]
        await rig.deliver_records(*twice)
        ended = []
        for key in ("K1", "K2"):
            rig.published.clear()
            await rig.deliver_records(("competency_element.delete", {"competency_element_id": key}))
            ended.append([event.ended for event in rig.published if isinstance(event, events.CompetenceMirrored)])
        assert ended == [[], [True]]


async def test_reinstated_completion_is_sent_although_esr_still_shows_it(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        kind, columns = completed("1", "FIRE", "2026-03-02")
        await rig.deliver_people(person("1"))
        for withdrawn in ({}, {"withdrawn": "yes"}, {}):
            await rig.deliver_records((kind, columns | withdrawn))
            if not withdrawn:
                await rig.deliver_records(achieved("1", FIRE, "2026-03-02"))  # ESR's feed echoes what it was sent
        assert await rig.rows("decisions", "source, verdict") == [
            ("esr", "mirror"),
            ("lms", "removed"),  # the withdrawal
            ("lms", "removed"),  # its day
            ("lms", "to_esr"),
        ]
