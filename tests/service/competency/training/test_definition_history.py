"""A definition's names and periods are stored in the order of ESR's files, however they arrive."""

from itertools import permutations

from sqlalchemy import text

from services.competency.training.store.definitions import load_definitions
from services.ingest.rereading.comparison import _mark_misread_definition
from shared.events import CompetenceAchieved
from shared.facts import Fact, Version
from shared.formats.framework.meanings import load_built_in
from tests.service.competency.compliance_rig import FIRE, NAMES, VPD, achieved, definition, person, running_rig


def define(key, name, years):
    kind, columns = definition(key, name)
    return kind, columns | {"renewal_period_frequency": years, "renewal_period_units": "Year"}


async def load(rig, key):
    async with rig.reader.trust(VPD) as connection:
        return (await load_definitions(connection, VPD, load_built_in()))[key]


async def test_any_order_of_files_gives_the_same_history(database, passwords):
    states = [(NAMES[FIRE], "2"), ("NHS|NEW|Fire|", "1"), ("NHS|NEW|Fire|", "2")]
    async with running_rig(database, passwords) as rig:
        for number, order in enumerate(permutations(range(3))):
            key = f"70{number}"
            files = [rig.messages(define(key, *state)) for state in states]
            for index in (*order, *order):
                await rig.competency.on_records(files[index])
            found = await load(rig, key)
            assert found.names_in_order == (NAMES[FIRE], "NHS|NEW|Fire|")
            assert [period.frequency for period in found.earlier_periods] == ["2", "1"]

        stored = await rig.rows("competence_states", "competence_id, file_no")
        await rig.deliver_records(define("700", *states[-1]))
        assert await rig.rows("competence_states", "competence_id, file_no") == stored


async def test_definition_without_a_history_keeps_its_meaning_and_period(database, passwords):
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(define("700", NAMES[FIRE], "2"))
        async with rig.work.engine.begin() as connection:
            await connection.execute(text("DELETE FROM competency.competence_states"))
        await rig.deliver_records(define("700", "NHS|CSTF|Resuscitation - Level 1|", "1"))
        found = await load(rig, "700")
    assert (found.skill.subject, [period.frequency for period in found.earlier_periods]) == ("fire_safety", ["2"])


async def test_corrected_profile_leaves_nothing_of_the_misread_name_and_period(database, passwords):
    misread = define("700", "NHS|CSTF|Resuscitation - Level 1|", "24")
    kind, right = define("700", NAMES[FIRE], "2")
    stored, read = (Fact(VPD, "competence", "700", "", "", Version("F", 1, 1), data) for data in (misread[1], right))
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(misread)
        await rig.deliver_records((kind, right | _mark_misread_definition(stored, read)))
        found = await load(rig, "700")
    assert (set(found.all_names), found.earlier_periods) == ({NAMES[FIRE]}, ())


async def test_lms_is_told_when_training_is_no_longer_cut_short_by_a_period(database, passwords):
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(define(FIRE, NAMES[FIRE], "1"), achieved("1", FIRE, "2026-03-03", "2028-03-03"))
        await rig.deliver_records(define(FIRE, NAMES[FIRE], "2"))
    expiries = [event.expires_on for event in rig.published if isinstance(event, CompetenceAchieved)]
    assert expiries == ["2027-03-03", "2028-03-03"]
