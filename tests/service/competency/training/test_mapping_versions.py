"""Mapping versions on a real database: drafting, checking, previewing, applying, undoing and automatic drafts."""

from collections.abc import Mapping
from datetime import date, datetime

import pytest

from services.competency.handlers import CompetencyHandlers
from services.competency.training.decisions import views
from services.competency.training.mappings.publisher import publish_changes, republish_mapped
from services.competency.training.store import mapping_versions as versions
from services.competency.training.store import queue, summary
from services.competency.versioning.store import MAPPINGS as MAPPING_VERSIONS
from shared import events
from shared.config.mappings import MappingSet, mappings_from_json
from shared.errors import DecisionError
from shared.formats.framework.meanings import Framework, load_built_in
from tests.support.competency.mapping_rig import (
    BOTH,
    CONFIGURED,
    COOKING,
    FIRE,
    INITIAL_DECISIONS,
    NAMES,
    SAFE,
    VPD,
    MappingRig,
    achieved,
    completed,
    definition,
    running_rig,
)
from tests.support.event_trials import RecordingOutbound
from tests.support.trust_settings import build_bridge_config

DECISIONS_WITH_SAFEGUARDING = [
    "1 certification FIRE",
    "1 certification SGA",
    "2 certification FIRE",
    "2 evidence",
    "3 certification FIRE",
    "3 to_esr SGA",
]


async def save_draft(rig: MappingRig, mapping_set: MappingSet = BOTH) -> None:
    await rig.competency.mapping_commands.save_draft(VPD, mapping_set, "sam", "safeguarding is trained in the LMS now")


async def test_trust_without_versions_uses_bridge_yaml(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        assert await rig.decisions() == INITIAL_DECISIONS
        shown = (await rig.competency.mapping_commands.show(VPD)).to_json()
        assert (shown["version"], shown["draft"], shown["later"]) == (0, None, None)
        assert shown["in_force"]["mappings"] == CONFIGURED


def reconfigure(rig: MappingRig, *mappings: dict[str, str]) -> None:
    """Restart the handlers with other mappings in ``bridge.yaml``, as a settings reload does."""
    config = build_bridge_config({"trusts": [{"vpd": VPD, "mappings": mappings}]})
    rig.competency = CompetencyHandlers(rig.work, config)


async def test_changed_bridge_yaml_mappings_apply_to_existing_people(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        reconfigure(rig, *CONFIGURED, {"competence_id": SAFE, "certification": "SGA", "direction": "to-lms"})
        await rig.run_until_idle()
        assert await rig.decisions() == [
            entry.replace("to_esr", "not_for_esr") for entry in DECISIONS_WITH_SAFEGUARDING
        ]
        rig.published.clear()
        reconfigure(rig, *CONFIGURED, {"competence_id": SAFE, "certification": "SGA"})
        await rig.run_until_idle()
        assert await rig.decisions() == DECISIONS_WITH_SAFEGUARDING
        reconfigure(rig, *CONFIGURED, {"competence_id": SAFE, "certification": "SGA"})
        rig.published.clear()
        await rig.run_until_idle()
        assert rig.published == []


async def test_changed_mappings_of_bridge_yaml_change_nothing_once_a_version_was_applied(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await save_draft(rig)
        await rig.competency.mapping_commands.apply(VPD, "sam", "agreed")
        await rig.run_until_idle()
        reconfigure(rig)
        await rig.run_until_idle()
        assert await rig.decisions() == DECISIONS_WITH_SAFEGUARDING


async def test_draft_changes_nothing_and_its_preview_matches_applying_it(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await save_draft(rig)
        assert await rig.competency.tick() == 0
        outbound = RecordingOutbound()
        preview = await rig.build_previewer(outbound).preview(VPD)
        assert (preview.version, preview.in_place_of, preview.people_looked_at) == (1, 0, 2)
        assert preview.describe_edits() == ["Adds 'Safeguarding Adults - Level 1 (3 years) [200] and SGA, both ways'."]
        assert (await rig.decisions(), rig.pop_event_names()) == (INITIAL_DECISIONS, [])
        applied = await rig.competency.mapping_commands.apply(VPD, "sam", "agreed by the board")
        assert (applied.version, applied.people) == (1, 2)
        await rig.run_until_idle()
        assert await rig.decisions() == DECISIONS_WITH_SAFEGUARDING
        published = [event for event in rig.published if not isinstance(event, events.TrainingHistoryChanged)]
        assert published == outbound.events
        assert [(type(event), event.approved) for event in published] == [
            (events.CompetenceAchieved, True),
            (events.CertificationCompleted, True),
        ]


async def test_only_what_a_preview_showed_is_approved(database, passwords):
    async with running_rig(database, passwords) as rig:
        await save_draft(rig)
        await rig.build_previewer().preview(VPD)
        await rig.deliver_records(achieved("2", SAFE))
        await rig.competency.mapping_commands.apply(VPD, "sam", "agreed")
        await rig.run_until_idle()
        certified = [event for event in rig.published if isinstance(event, events.CompetenceAchieved)]
        assert {event.person_id: event.approved for event in certified} == {"1": True, "2": False}


async def test_undo_restores_bridge_yaml_and_withdraws_nothing_from_esr(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await save_draft(rig)
        await rig.competency.mapping_commands.apply(VPD, "sam", "agreed")
        await rig.run_until_idle()
        rig.pop_event_names()
        undone = await rig.competency.mapping_commands.undo(VPD, "kim", "too early")
        await rig.run_until_idle()
        assert (undone.undone, undone.people) == (1, 2)
        assert await rig.decisions() == [*INITIAL_DECISIONS[:5], "3 to_esr SGA"]
        assert rig.pop_event_names() == ["EvidenceRecorded", "TrainingHistoryChanged"]
        with pytest.raises(DecisionError, match="there is no previous version"):
            await rig.competency.mapping_commands.undo(VPD, "kim", "once more")
        async with rig.reader.trust(VPD) as connection:
            history = await MAPPING_VERSIONS.list_history(connection, VPD)
        assert [(entry.action, entry.version, entry.who) for entry in history] == [
            ("undo", 1, "kim"),
            ("apply", 1, "sam"),
            ("apply", 2, "bridge.yaml"),
            ("draft", 1, "sam"),
        ]


async def test_reapplying_a_version_sends_nothing_to_esr_twice(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        for _ in range(2):
            await save_draft(rig)
            await rig.competency.mapping_commands.apply(VPD, "sam", "agreed")
            await rig.run_until_idle()
            await rig.competency.mapping_commands.undo(VPD, "kim", "too early")
            await rig.run_until_idle()
        assert rig.pop_event_names().count("CertificationCompleted") == 1


async def test_a_draft_with_errors_is_not_applied(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await save_draft(rig, mappings_from_json({"mappings": [{"competence_id": "777", "certification": "X"}]}))
        check_result = (await rig.competency.mapping_commands.check(VPD)).to_json()
        assert (check_result["errors"], check_result["findings"][0]["code"], check_result["version"]) == (1, "ME01", 1)
        with pytest.raises(DecisionError, match="ME01"):
            await rig.competency.mapping_commands.apply(VPD, "sam", "agreed")


async def test_commands_require_who_why_and_a_draft(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        for refused in (
            rig.competency.mapping_commands.save_draft(VPD, BOTH, "sam", " "),
            rig.competency.mapping_commands.apply(VPD, "", "why"),
            rig.competency.mapping_commands.apply(VPD, "sam", "no draft"),
            rig.build_previewer().preview(VPD),
            rig.competency.mapping_commands.discard(VPD, "sam", "no draft"),
            rig.competency.mapping_commands.undo(VPD, "sam", "nothing applied"),
        ):
            with pytest.raises(DecisionError):
                await refused


async def test_scheduled_version_becomes_active_on_its_day(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await save_draft(rig)
        await rig.competency.mapping_commands.apply(VPD, "sam", "agreed", date(2026, 4, 1))
        rig.clock.set(datetime(2026, 3, 31, 23, 59))  # noqa: DTZ001 - local
        await rig.run_until_idle()
        assert await rig.decisions() == INITIAL_DECISIONS
        later = (await rig.competency.mapping_commands.show(VPD)).later
        assert (later.version, later.from_) == (1, date(2026, 4, 1))
        rig.clock.set(datetime(2026, 4, 1, 0, 1))  # noqa: DTZ001 - local
        await rig.run_until_idle()
        assert await rig.decisions() == DECISIONS_WITH_SAFEGUARDING
        assert (await rig.competency.mapping_commands.show(VPD)).later is None


async def test_scheduled_version_can_be_cancelled(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await save_draft(rig)
        await rig.competency.mapping_commands.apply(VPD, "sam", "agreed", date(2026, 4, 1))
        await rig.competency.mapping_commands.undo(VPD, "kim", "not yet")
        rig.clock.set(datetime(2026, 4, 2, 6))  # noqa: DTZ001 - local
        await rig.run_until_idle()
        assert await rig.decisions() == INITIAL_DECISIONS


async def test_unmapped_training_is_reported_once_and_listed_with_counts(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(achieved("3", COOKING))
        assert rig.pop_event_names() == ["EvidenceRecorded"]
        await rig.hire("4")
        await rig.deliver_records(achieved("4", COOKING), completed("4", "SGA"), definition("901", "999|LOCAL|Knots|"))
        missing = [entry for entry in rig.published if isinstance(entry, events.MappingMissing)]
        assert [(entry.kind, entry.name) for entry in missing] == [("certification", "SGA")]
        async with rig.reader.trust(VPD) as connection:
            listed = await queue.list_unmapped(connection, VPD)
        assert [(entry.kind, entry.name, entry.records, entry.people) for entry in listed] == [
            ("competence", NAMES[COOKING], 3, 3),
            ("certification", "SGA", 2, 2),
            ("competence", NAMES[SAFE], 1, 1),
        ]


async def test_successor_competence_is_drafted_automatically_only_once(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        definitions = (
            definition(FIRE, end="2026-03-31"),
            definition("101", "NHS|CSTF|Fire Safety - 1 Year|", "2026-04-01"),
        )
        await rig.deliver_records(*definitions)
        draft = (await rig.competency.mapping_commands.show(VPD)).draft
        assert (draft.who, draft.why) == ("the bridge", "ESR ended 100 and started 101")
        assert [entry.get("competence_id") for entry in draft.content["mappings"]] == [FIRE, FIRE, "101"]
        assert (await rig.competency.mapping_commands.check(VPD)).errors == 0
        assert await rig.decisions() == INITIAL_DECISIONS
        await rig.competency.mapping_commands.discard(VPD, "sam", "we do it by hand")
        await rig.deliver_records(*definitions)
        assert (await rig.competency.mapping_commands.show(VPD)).draft is None


async def test_definitions_are_listed_with_subject_and_level(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig, rig.reader.trust(VPD) as connection:
        listed = await views.list_definitions(connection, VPD, load_built_in())
    assert [(entry.competence_id, entry.subject, entry.level, entry.period) for entry in listed] == [
        (COOKING, None, None, None),
        (FIRE, "fire_safety", "1", "2 years"),
        (SAFE, "safeguarding_adults", "1", "3 years"),
    ]


async def test_affected_people_are_rederived_in_bounded_batches(
    database: str, passwords: Mapping[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("services.competency.handlers.REDERIVE_BATCH_SIZE", 1)
    async with running_rig(database, passwords) as rig:
        await save_draft(rig, MappingSet())
        assert (await rig.competency.mapping_commands.apply(VPD, "sam", "start again")).people == 3
        assert [await rig.competency.tick() for _ in range(4)] == [1, 1, 1, 0]
        async with rig.reader.trust(VPD) as connection:
            assert await summary.count_by_verdict(connection, VPD) == {"evidence": 5, "unmapped": 1}


def get_framework(vpd: str) -> Framework:
    return load_built_in()


async def publish_directions(rig: MappingRig) -> dict[str, str]:
    """Publish the one change, and return the direction that the LMS is to show for each certification."""
    assert [await publish_changes(rig.work, get_framework) for _ in range(2)] == [1, 0]
    async with rig.work.unit() as uow:
        await republish_mapped(uow, VPD, "", 1)
        [event] = [events.decode(message.type, message.body) for message in uow.messages]
    assert isinstance(event, events.CertificationsMapped)
    return {item.certification: item.direction for item in event.competences or ()}


async def test_published_direction_is_the_one_in_which_training_is_exchanged(
    database: str, passwords: Mapping[str, str]
) -> None:
    rows = [
        *CONFIGURED,
        {"competence": NAMES[FIRE], "certification": "FIRE-BY-NAME"},
        {"competence_id": COOKING, "certification": "COOK"},
        {"competence_id": COOKING, "certification": "BAKE", "direction": "to-esr"},
        {"competence_id": "901", "certification": "NEW"},
    ]
    shown = {"FIRE": "both", "FIRE-BY-NAME": "to-esr", "COOK": "to-lms", "NEW": "both"}
    async with running_rig(database, passwords) as rig:

        async def activate(**content: object) -> None:
            async with rig.work.unit() as uow:
                await versions.save_configured(uow.connection, VPD, mappings_from_json(content))

        await activate(mappings=rows)
        assert await publish_directions(rig) == shown

        await rig.deliver_records(definition("901", "999|LOCAL|Knitting|"))
        await activate(mappings=rows)
        assert await publish_directions(rig) == shown | {"NEW": "to-lms"}

        await activate(mappings=rows, for_esr=[NAMES[COOKING], "901"])
        assert await publish_directions(rig) == shown | {"COOK": "both", "BAKE": "to-esr"}


async def test_mapped_certifications_are_published_once_and_again_on_request(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.run_until_idle()
        assert [await publish_changes(rig.work, get_framework) for _ in range(2)] == [1, 0]
        async with rig.work.unit() as uow:
            await republish_mapped(uow, VPD, "", 1)
            [event] = [events.decode(message.type, message.body) for message in uow.messages]
        assert isinstance(event, events.CertificationsMapped)
        assert (event.number, event.certifications) == (1, ("FIRE",))
