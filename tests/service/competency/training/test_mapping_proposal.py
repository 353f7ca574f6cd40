"""Exactly the unmapped training is reported, each item with a proposed LMS certification."""

from collections.abc import Mapping

from services.competency.training.store import queue
from shared import events
from shared.config.mappings import mappings_from_json
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from tests.support.competency.mapping_rig import COOKING, FIRE, SAFE, VPD, MappingRig, achieved, running_rig


async def deliver_certification_list(rig: MappingRig, *names: str) -> None:
    """Deliver the LMS's list of certifications."""
    certifications = tuple(
        events.ListedCertification(name[:3].upper(), name, "expiry", "3 year", "3 month") for name in names
    )
    event = events.CertificationsListed(vpd=VPD, cause=events.Cause("", "", 0), number=1, certifications=certifications)
    body = events.encode(event)
    await rig.competency.on_events(
        [Message(exchange=EVENTS, type=events.NAMES[type(event)], message_id="list", vpd=VPD, body=body)]
    )
    await rig.run_until_idle()


async def unmapped_counts(rig: MappingRig) -> list[tuple[str, int]]:
    async with rig.reader.trust(VPD) as connection:
        return [
            (entry.competence_id or entry.name, entry.people) for entry in await queue.list_unmapped(connection, VPD)
        ]


async def test_expired_mapped_training_is_not_reported_as_unmapped(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        kind, columns = achieved("3", FIRE)
        before = await unmapped_counts(rig)
        assert before == [("SGA", 1), (COOKING, 1), (SAFE, 1)]
        expired = columns | {"competency_element_id": "old", "person_id": "9", "date_from": "2020-01-01"}
        await rig.hire("9")
        await rig.deliver_records((kind, expired | {"date_to": "2022-01-01"}))
        assert "9 evidence FIRE" in await rig.decisions()
        assert await unmapped_counts(rig) == before


async def test_listed_certifications_are_proposed_for_unmapped_competences(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        commands = rig.competency.mapping_commands
        unlisted = (await commands.get_proposal(VPD)).to_json()
        assert (unlisted["listed"], [entry["idnumber"] for entry in unlisted["certifications"]]) == (
            False,
            ["FIRE", "SGA"],
        )
        await deliver_certification_list(rig, "Fire safety", "Safeguarding Adults L1")
        proposal = (await commands.get_proposal(VPD)).to_json()
        proposed = [
            (entry["competence_id"], entry["certification"], entry["sure"], entry["people"])
            for entry in proposal["competences"]
        ]
        assert (proposal["listed"], proposed) == (True, [(SAFE, "SAF", True, 1), (COOKING, "", False, 1)])


async def test_mapping_to_a_certification_missing_from_the_lms_is_an_error(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await deliver_certification_list(rig, "Fire safety", "SGA")
        wrong = mappings_from_json({"mappings": [{"competence_id": SAFE, "certification": "SGA7"}]})
        await rig.competency.mapping_commands.save_draft(VPD, wrong, "sam", "a test")
        check_result = (await rig.competency.mapping_commands.check(VPD)).to_json()
        assert ("ME06", [1]) in [(entry["code"], entry["mappings"]) for entry in check_result["findings"]]


async def test_a_removed_mapping_is_not_proposed_as_certain(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        commands = rig.competency.mapping_commands
        await deliver_certification_list(rig, "Fire safety", "Safeguarding Adults L1")
        for rows in ([{"competence_id": SAFE, "certification": "SAF"}], []):
            await commands.save_draft(VPD, mappings_from_json({"mappings": rows}), "sam", "a test")
            await commands.apply(VPD, "sam", "a test")
        proposed = {entry.competence_id: entry for entry in (await commands.get_proposal(VPD)).competences}
        assert (proposed[SAFE].certification, proposed[SAFE].sure) == ("SAF", False)
