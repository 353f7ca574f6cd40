"""The migrations that convert what earlier releases stored."""

import json
from datetime import UTC, date, datetime

from sqlalchemy import insert

from services.competency.reporting.compliance.store.month_ends import load_month_ends
from services.competency.schema import MONTH_ENDS
from shared.events import CompetenceAchieved
from tests.service.competency.compliance_rig import FIRE, VPD, achieved, completed, person, running_rig
from tests.support.migrations import run_migration

FORGET_PROVENANCE = "UPDATE competency.decisions SET decision = decision - 'provenance'"
PROVENANCE = "source, decision -> 'provenance'"


async def test_a_copy_without_provenance_does_not_return_to_esr_when_its_source_is_corrected(database, passwords):
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(achieved("1", FIRE, "2026-01-10", key="7"))
        await run_migration(database, "competency", "0037_infer_provenance", FORGET_PROVENANCE)
        await rig.deliver_records(achieved("1", FIRE, "2025-12-01", key="7"), completed("1", "FIRE", "2026-01-10"))
        assert "to_esr" not in [verdict for (verdict,) in await rig.rows("decisions", "verdict")]


async def test_a_sent_completion_without_provenance_is_not_published_again(database, passwords):
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(completed("1", "FIRE", "2026-01-10"))
        [(_, known)] = await rig.rows("decisions", PROVENANCE)
        await run_migration(database, "competency", "0037_infer_provenance", FORGET_PROVENANCE)
        [(_, inferred)] = await rig.rows("decisions", PROVENANCE)
        assert inferred == {"is_copy": False} | {name: known[name] for name in ("identity", "completion", "day")}
        await run_migration(database, "competency", "0039_one_behaviour")
        await rig.run_until_idle()
        assert await rig.rows("decisions", "verdict, revision") == [("to_esr", 1)]


async def test_a_month_keeps_its_caveat_and_the_order_of_its_subjects(database, passwords):
    rules = {"exclude_absent": False, "starter_grace_days": 0, "target_percent": 85, "esr_requirements": "first"}
    titles = {"resuscitation": "Resuscitation", "fire": "Fire"}
    content = {"rules": rules | {"higher_levels": False}, "groups": [], "organisations": [], "subject_titles": titles}
    figures = content | {"has_levels": True, "silent_since": "2026-03-09"}
    day, stored_at = date(2026, 3, 31), datetime(2026, 4, 2, tzinfo=UTC)
    async with running_rig(database, passwords) as rig:
        async with rig.work.engine.begin() as connection:
            row = {"vpd": VPD, "day": day, "figures": figures, "settings": {}, "stored_at": stored_at}
            await connection.execute(insert(MONTH_ENDS).values(row))
        await run_migration(database, "competency", "0038_month_remarks")
        async with rig.work.engine.begin() as connection:
            [month] = await load_month_ends(connection, VPD, day, day)
    assert month.decode().list_caveats() == ["ESR's last file was dated 9 March 2026, so later changes are missing."]
    assert (list(month.decode().subject_titles), month.decode().lacks) == (list(titles), [])


async def test_everyone_is_derived_again_by_the_ordinary_queue(database, passwords):
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(achieved("1", FIRE, "2026-01-10"))
        rig.published.clear()
        waiting = f"INSERT INTO competency.upgrade_queue VALUES ('{VPD}', '2')"
        await run_migration(database, "competency", "0039_one_behaviour", waiting, "DELETE FROM competency.decisions")
        assert await rig.rows("again", "person_id") == [("1",), ("2",)]
        await rig.run_until_idle()
        assert sum(isinstance(event, CompetenceAchieved) for event in rig.published) == 1


async def test_a_written_choice_about_removals_stays(database, passwords):
    trusts = {
        "1": ({"on_removal": "report"}, {}, "report"),
        "2": ({"on_removal": "report", "defaults": "0.5"}, {}, None),
        "3": ({}, {"on_removal": "report"}, "report"),
        "4": ({"on_removal": "report"}, {"on_removal": "withdraw"}, None),
        "5": ({}, {}, None),
    }
    statements = []
    for vpd, (settings, content, _) in trusts.items():
        said = json.dumps({"trust": settings})
        statements += [
            f"INSERT INTO settings.revisions (part, said, starts_at) VALUES ('{vpd}', '{said}', now())",
            (
                "INSERT INTO competency.mapping_versions (vpd, version, state, base, content, who, why, at) "
                f"VALUES ('{vpd}', 1, 'draft', 0, '{json.dumps(content)}', '', '', now())"
            ),
        ]
    async with running_rig(database, passwords) as rig:
        await run_migration(database, "competency", "0039_one_behaviour", *statements)
        choices = await rig.rows("mapping_versions", "vpd, content ->> 'on_removal'")
    assert dict(choices) == {vpd: expected for vpd, (_, _, expected) in trusts.items()}


async def test_a_completion_keeps_the_file_from_which_it_was_published(database, passwords):
    statements = (
        "UPDATE competency.decisions SET decision = jsonb_set(decision, '{version,file_no}', '9')",
        (
            "INSERT INTO outbound.completions (vpd, person_id, key, revision, file_no, content, state, code) "
            """SELECT vpd, person_id, key, 1, 4, '{"cause": {"file_no": 4}}', 'waiting', '' FROM competency.decisions"""
        ),
    )
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(completed("1", "FIRE", "2026-01-10"))
        await run_migration(database, "competency", "0039_one_behaviour", *statements)
        assert await rig.rows("decisions", "decision #>> '{provenance,arrived_in}'") == [("4",)]


async def test_a_scheduled_version_a_draft_and_a_blank_period_keep_their_meaning(database, passwords):
    endless = {"competence_id": FIRE, "certification": "FIRE", "expiry": "local"}
    first, second = ({"competence_id": FIRE, "certification": name, "direction": "to-lms"} for name in "AB")
    versions = [(1, "applied", 0, [endless]), (2, "applied", 1, [endless, first]), (3, "draft", 1, [endless, second])]
    statements = [
        "INSERT INTO competency.mapping_versions (vpd, version, state, base, content, who, why, at) "
        f"VALUES ('{VPD}', {number}, '{state}', {base}, '{json.dumps({'mappings': rows})}', '', '', now())"
        for number, state, base, rows in versions
    ]
    schedule = "UPDATE competency.mapping_state SET version = 1, next_version = 2, next_on = '2027-01-01'"
    async with running_rig(database, passwords) as rig:
        await rig.run_until_idle()
        await run_migration(database, "competency", "0044_edits", *statements, schedule)
        shown = await rig.competency.mapping_commands.show(VPD)
    assert shown.in_force == {"mappings": [endless | {"expiry": "never"}]}
    assert (shown.later.version, shown.later.from_) == (2, date(2027, 1, 1))
    edits = [edit.after.rpartition(" and ")[2] for edit in (*shown.later.edits, *shown.draft.edits)]
    assert edits == ["A, to the LMS", "B, to the LMS"]
