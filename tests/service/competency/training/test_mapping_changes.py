"""An edit of ``bridge.yaml`` is checked like a draft, and any change asks about the training that it leaves behind."""

from datetime import date, timedelta
from importlib import import_module

import pytest
from sqlalchemy import text

from services.competency.handlers import CompetencyHandlers
from services.competency.training.recalls import store as recalls
from shared.config import BridgeConfig
from shared.config.mappings import mappings_from_json
from shared.errors import DecisionError
from tests.support.competency.mapping_rig import FIRE, NAMES, SAFE, VPD, completed, definition, running_rig
from tests.support.features import find_issues
from tests.support.trust_settings import build_trust_config

ROW = {"competence_id": FIRE, "certification": "FIRE"}
OTHER_LEVEL = {"competence_id": SAFE, "certification": "SGA-L3"}
REASON = ("sam", "a test")


@pytest.fixture
async def rig(database, passwords):
    """``ROW`` has copied three achievements of 1 February to the LMS, and a completion of 2 March to ESR."""
    async with running_rig(database, passwords) as running:
        await running.deliver_records(completed("1", "FIRE"))
        yield running


async def edit_settings(rig, *rows):
    """Return the kinds of issue after the edit."""
    config = BridgeConfig(trusts=[build_trust_config(vpd=VPD, mappings=rows)])
    rig.competency = CompetencyHandlers(rig.work, config)
    await rig.run_until_idle()
    return await list_issues(rig, *rows)


async def list_issues(rig, *rows):
    async with rig.work.reading() as connection:
        issues = await find_issues(
            "competency", connection, [build_trust_config(vpd=VPD, mappings=rows)], rig.clock.now()
        )
    return [issue.what for issue in issues if issue.what != "catalogue-changed"]  # the rig has an unmapped pass of SGA


async def apply_draft(rig, *rows, **options):
    await rig.competency.mapping_commands.save_draft(VPD, mappings_from_json({"mappings": rows}), *REASON)
    return await rig.competency.mapping_commands.apply(VPD, *REASON, **options)


async def list_questions(rig):
    return (await rig.competency.mapping_commands.show(VPD)).questions


async def test_edit_of_the_settings_takes_effect_only_once_it_passes_the_checks(rig):
    for added, code in ((ROW, "ME02"), (OTHER_LEVEL, "MW11")):
        assert await edit_settings(rig, ROW, added) == ["mappings-invalid"]
        assert (await rig.competency.mapping_commands.check(VPD)).findings[0].code == code
        assert (await rig.competency.mapping_commands.show(VPD)).in_force["mappings"] == [ROW]

    assert await edit_settings(rig, ROW, OTHER_LEVEL | {"confirmed": True}) == []
    assert "1 certification SGA-L3" in await rig.decisions()


async def test_a_file_that_comes_with_an_edit_of_the_settings_is_read_under_that_edit(rig):
    config = BridgeConfig(trusts=[build_trust_config(vpd=VPD, mappings=[ROW | {"direction": "to-lms"}])])
    rig.competency = CompetencyHandlers(rig.work, config)
    await rig.deliver_records(completed("2", "FIRE"))
    await rig.run_until_idle()
    assert "2 to_esr FIRE" not in await rig.decisions()


async def test_other_level_needs_confirmation_once(rig):
    with pytest.raises(DecisionError, match="the levels differ"):
        await apply_draft(rig, ROW, OTHER_LEVEL)
    await apply_draft(rig, ROW, OTHER_LEVEL, confirmed=True)
    await apply_draft(rig, OTHER_LEVEL, ROW)
    assert await list_issues(rig) == []
    await rig.run_until_idle()
    assert "1 certification SGA-L3" in await rig.decisions()

    await rig.competency.mapping_commands.undo(VPD, *REASON)
    assert await list_issues(rig) == []


async def test_migration_moves_a_confirmation_from_the_history_into_its_mapping(rig):
    await apply_draft(rig, OTHER_LEVEL, confirmed=True)
    await apply_draft(rig, ROW, OTHER_LEVEL | {"until": "2030-01-01"})
    migration = import_module("services.competency.migrations.versions.0040_confirmed_mappings")
    as_released = "CAST(replace(CAST(content AS text), '\"confirmed\": true', '\"confirmed\": false') AS jsonb)"
    async with rig.work.engine.begin() as connection:
        await connection.execute(text(f"UPDATE competency.mapping_versions SET content = {as_released}"))
    assert "subjects-differ" in await list_issues(rig)

    async with rig.work.engine.begin() as connection:
        await connection.execute(text(migration.CONFIRM.replace("HISTORY", migration.SHARED_HISTORY)))
    in_force = (await rig.competency.mapping_commands.show(VPD)).in_force["mappings"]
    assert [row.get("confirmed", False) for row in in_force] == [False, True]


async def test_only_training_that_is_no_longer_covered_is_asked_about_until_its_mapping_is_back(rig):
    await rig.deliver_records(definition("101", "NHS|CSTF|Fire Safety - 1 Year|"))
    edits = [
        ({"until": "2026-03-02"}, []),
        ({"competence_id": "", "competence": NAMES[FIRE]}, []),
        ({"competence_id": "101"}, []),
        ({"expiry": "esr"}, []),
        ({"until": "2026-03-01"}, [(1, 0)]),
        ({"direction": "to-esr"}, [(0, 3)]),
        ({"competence_id": "mistyped"}, [(1, 3)]),
    ]
    for edit, expected in edits:
        assert await edit_settings(rig, ROW | edit) == ["mapping-replaced"] * len(expected), edit
        assert [(question.to_esr, question.to_lms) for question in await list_questions(rig)] == expected
        assert await edit_settings(rig, ROW) == []


async def test_recall_spares_the_training_of_a_part_that_had_ended(rig):
    commands = rig.competency.mapping_commands
    (first,) = (await apply_draft(rig, ROW | {"direction": "to-esr"})).questions
    assert (await commands.answer(VPD, first.number, "ended", *REASON)).recall is None
    assert await list_issues(rig) == []

    await apply_draft(rig, day=date(2026, 3, 4))
    rig.clock.set(rig.clock.now() + timedelta(days=1))
    await rig.run_until_idle()
    (second,) = await list_questions(rig)
    answered = await commands.answer(VPD, second.number, "wrong", *REASON)
    async with rig.work.reading() as connection:
        (entry,) = await recalls.load_entries(connection, VPD, answered.recall)
    assert (entry.person_id, entry.record.source, entry.state) == ("1", "lms", "waiting")


async def test_answer_does_not_cover_a_later_change(rig):
    (first,) = (await apply_draft(rig, ROW | {"direction": "to-esr"})).questions
    (second,) = (await apply_draft(rig)).questions
    assert (second.to_esr, second.to_lms) == (1, 3)
    with pytest.raises(DecisionError, match="is not open"):
        await rig.competency.mapping_commands.answer(VPD, first.number, "ended", *REASON)
