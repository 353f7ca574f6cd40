"""Exactly the unmapped training is reported, each item with a proposed LMS certification."""

from collections.abc import Mapping

from services.competency import queue
from shared import events
from shared.config.mappings import mappings_from_json
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from tests.service.competency.test_mapping_versions import BOTH, COOKING, FIRE, SAFE, VPD, Rig, achieved, rigged


async def listed(rig: Rig, *names: str) -> None:
    """Deliver the LMS's list of certifications."""
    there = tuple(events.ListedCertification(name[:3].upper(), name, "expiry", "3 year", "3 month") for name in names)
    said = events.CertificationsListed(vpd=VPD, cause=events.Cause("", "", 0), number=1, certifications=there)
    body = events.encode(said)
    await rig.competency.on_events(
        [Message(exchange=EVENTS, type=events.NAMES[type(said)], message_id="list", vpd=VPD, body=body)]
    )
    await rig.settle()


async def missing(rig: Rig) -> list[tuple[str, int]]:
    async with rig.reader.trust(VPD) as connection:
        return [
            (one["competence_id"] or one["name"], one["people"]) for one in await queue.list_unmapped(connection, VPD)
        ]


async def test_mapped_training_that_has_run_out_is_not_told_as_unmapped(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(database, passwords) as rig:
        kind, said = achieved("3", FIRE)
        before = await missing(rig)
        assert before == [("SGA", 1), (COOKING, 1), (SAFE, 1)]
        expired = said | {"competency_element_id": "old", "person_id": "9", "date_from": "2020-01-01"}
        await rig.hire("9")
        await rig.take((kind, expired | {"date_to": "2022-01-01"}))
        assert "9 evidence FIRE" in await rig.holds()
        assert await missing(rig) == before


async def test_the_certifications_that_the_lms_lists_are_proposed_for_what_is_not_mapped(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(database, passwords) as rig:
        desk = rig.competency.mapping_commands
        unlisted = await desk.get_proposal(VPD)
        assert (unlisted["listed"], [one["idnumber"] for one in unlisted["certifications"]]) == (False, ["FIRE", "SGA"])
        await listed(rig, "Fire safety", "Safeguarding Adults L1")
        said = await desk.get_proposal(VPD)
        told = [(one["competence_id"], one["certification"], one["sure"], one["people"]) for one in said["competences"]]
        assert (said["listed"], told) == (True, [(SAFE, "SAF", True, 1), (COOKING, "", False, 1)])


async def test_a_mapping_to_a_certification_that_the_lms_does_not_have_cannot_be_applied(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(database, passwords) as rig:
        await listed(rig, "Fire safety", "SGA")
        wrong = mappings_from_json({"mappings": [{"competence_id": SAFE, "certification": "SGA7"}]})
        await rig.competency.mapping_commands.save_draft(VPD, wrong, "sam", "a test")
        found = await rig.competency.mapping_commands.check(VPD)
        assert ("ME06", [1]) in [(one["code"], one["mappings"]) for one in found["findings"]]


async def test_a_preview_counts_each_person_once(database: str, passwords: Mapping[str, str]) -> None:
    async with rigged(database, passwords) as rig:
        await rig.competency.mapping_commands.save_draft(VPD, BOTH, "sam", "a test")
        said = await rig.competency.mapping_commands.preview(VPD, 0)
        assert said["people"] == {
            "to-lms": {"gain": 1, "lose": 0},
            "to-esr": {"gain": 1, "lose": 0},
            "evidence": {"gain": 0, "lose": 1},
        }
