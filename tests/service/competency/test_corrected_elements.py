"""ESR may correct whose training a record is, which moves it from one person to another."""

from collections.abc import Mapping

from shared import events
from shared.messaging.message import Message
from tests.service.competency.compliance_rig import FIRE, achieved, completed, person, rigged


async def test_training_that_was_another_persons_is_decided_anew_for_both(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(database, passwords) as rig:
        await rig.tell(person("1"), person("2"))
        await rig.take(achieved("1", FIRE, "2025-01-10", key="K"))
        assert await rig.rows("decisions", "person_id, verdict") == [("1", "certification")]
        await rig.take(achieved("2", FIRE, "2025-01-10", key="K"))
        assert await rig.rows("decisions", "person_id, verdict") == [("1", "removed"), ("2", "certification")]


async def test_that_esr_holds_something_no_longer_is_told_when_none_of_its_records_says_it_any_more(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(database, passwords) as rig:
        await rig.tell(person("1"))
        await rig.take(completed("1", "FIRE", "2026-03-02"))
        twice = [achieved("1", FIRE, "2026-03-02", key=key) for key in ("K1", "K2")]
        await rig.take(*twice)
        ended = []
        for key in ("K1", "K2"):
            rig.said.clear()
            await rig.take(("competency_element.delete", {"competency_element_id": key}))
            ended.append([one.ended for one in rig.said if isinstance(one, events.CompetenceMirrored)])
        assert ended == [[], [True]]


async def test_events_that_only_a_newer_release_knows_are_left_to_its_own_replicas(
    database: str, passwords: Mapping[str, str]
) -> None:
    later = Message(exchange="", type="people.SomethingNew", message_id="1", vpd="991", body=b"{}")
    async with rigged(database, passwords) as rig:
        await rig.competency.on_events([later])


async def test_a_completion_that_is_taken_back_and_counts_again_is_told_although_esr_still_shows_it(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(database, passwords) as rig:
        kind, said = completed("1", "FIRE", "2026-03-02")
        await rig.tell(person("1"))
        for withdrawn in ({}, {"withdrawn": "yes"}, {}):
            await rig.take((kind, said | withdrawn))
            if not withdrawn:
                await rig.take(achieved("1", FIRE, "2026-03-02"))  # ESR's feed echoes what it was sent
        assert await rig.rows("decisions", "source, verdict") == [
            ("esr", "mirror"),
            ("lms", "removed"),
            ("lms", "to_esr"),
        ]
