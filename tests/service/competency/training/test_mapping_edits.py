"""A draft, a download and a scheduled version each change only what their author changed."""

from datetime import date, datetime

import pytest

from services.competency.training.store.mapping_versions import load_mappings_on
from shared.common.clock import LONDON
from shared.config.mappings import mappings_from_json
from shared.errors import DecisionError
from tests.support.competency.mapping_rig import COOKING, FIRE, NAMES, SAFE, VPD, running_rig

COMPETENCES = {"FIRE": FIRE, "SGA": SAFE, "COOK": COOKING}
APRIL, MAY = date(2026, 4, 1), date(2026, 5, 1)


class Author:
    """Writes mappings as ``{certification: direction}``."""

    def __init__(self, rig):
        self.rig, self.commands = rig, rig.competency.mapping_commands

    async def open(self):
        """Return a function that saves changes to what is shown now. None removes a mapping."""
        shown = await self.commands.show(VPD)

        async def save(**changes):
            rows = [
                {"competence_id": COMPETENCES[name], "certification": name, "direction": direction}
                for name, direction in (summarise(shown.editable) | changes).items()
                if direction
            ]
            content = mappings_from_json({"mappings": rows})
            return await self.commands.save_draft(VPD, content, "sam", "a test", based_on=shown.checksum)

        return save

    async def apply(self, day=None, *, overrule=False, **changes):
        if changes:
            await (await self.open())(**changes)
        return (await self.commands.apply(VPD, "kim", "agreed", day, overrule=overrule)).version

    async def active_on(self, day=None):
        if day:
            self.rig.clock.set(datetime(day.year, day.month, day.day, 6, tzinfo=LONDON))
            await self.rig.run_until_idle()
        return summarise((await self.commands.show(VPD)).in_force)


def summarise(content):
    return {row["certification"]: row.get("direction", "both") for row in content.get("mappings", ())}


@pytest.fixture
async def author(database, passwords):
    async with running_rig(database, passwords) as rig:
        yield Author(rig)


async def test_an_older_download_keeps_a_colleagues_change_and_conflicts_only_on_the_same_rule(author):
    save = await author.open()
    assert ((await save()).edits, (await author.commands.show(VPD)).draft) == (0, None)
    await author.apply(FIRE="to-lms", SGA="both")
    with pytest.raises(DecisionError, match=r"nothing was saved.*it is now 'Fire Safety .* to the LMS'"):
        await save(FIRE="to-esr", COOK="to-lms")
    await save(COOK="to-lms")
    await author.apply()
    assert await author.active_on() == {"FIRE": "to-lms", "SGA": "both", "COOK": "to-lms"}


async def test_an_open_draft_does_not_bring_back_what_was_rolled_back(author):
    await author.apply(SGA="both")
    await (await author.open())(COOK="to-lms")
    await author.commands.undo(VPD, "kim", "too early")
    await author.apply()
    assert await author.active_on() == {"FIRE": "both", "COOK": "to-lms"}


@pytest.mark.parametrize(("is_overruled", "expected"), [(True, {"SGA": "to-lms"}), (False, {})])
async def test_a_conflict_with_a_roll_back_needs_a_choice(author, is_overruled, expected):
    await author.apply(SGA="both")
    await (await author.open())(SGA="to-lms")
    await author.commands.undo(VPD, "kim", "too early")
    await (await author.open())(COOK="to-lms")
    conflicts = [edit.conflict for edit in (await author.commands.show(VPD)).draft.edits]
    assert conflicts == ["the active version no longer has this rule", ""]
    with pytest.raises(DecisionError, match="conflicts with other versions"):
        await author.apply()
    if not is_overruled:
        await author.commands.discard(VPD, "sam", "agreed", only_conflicts=True)
    await author.apply(overrule=is_overruled)
    assert await author.active_on() == {"FIRE": "both", "COOK": "to-lms"} | expected


async def test_scheduled_edits_follow_on_their_days_after_a_draft_that_was_applied_meanwhile(author):
    await author.apply(MAY, COOK="to-lms")
    await author.apply(APRIL, SGA="both")
    await author.apply(FIRE="to-lms")
    expected = {
        date(2026, 3, 31): {"FIRE": "to-lms"},
        APRIL: {"FIRE": "to-lms", "SGA": "both"},
        MAY: {"FIRE": "to-lms", "SGA": "both", "COOK": "to-lms"},
    }

    async def load_by_day():
        async with author.rig.work.reading() as connection:
            found = {day: await load_mappings_on(connection, VPD, day) for day in expected}
        return {day: {row.certification: row.direction for row in found[day].mappings} for day in found}

    assert await load_by_day() == expected
    assert {day: await author.active_on(day) for day in expected} == expected
    assert await load_by_day() == expected


async def test_a_draft_that_edits_a_scheduled_rule_conflicts_with_it(author):
    scheduled = await author.apply(APRIL, FIRE=None, SGA="both")
    with pytest.raises(DecisionError, match="conflicts with other versions"):
        await author.apply(FIRE="to-lms")
    (edit,) = (await author.commands.show(VPD)).draft.edits
    assert edit.conflict == f"version {scheduled} removes it on 1 April 2026"
    await author.apply(overrule=True)
    assert await author.active_on(APRIL) == {"FIRE": "to-lms", "SGA": "both"}


async def test_one_of_several_scheduled_versions_is_cancelled_and_a_past_day_is_refused(author):
    first = await author.apply(APRIL, SGA="both")
    await author.apply(MAY, COOK="to-lms")
    await author.commands.undo(VPD, "kim", "not needed", version=first)
    with pytest.raises(DecisionError, match="in the past"):
        await author.apply(date(2020, 1, 1), FIRE=None)
    assert await author.active_on(MAY) == {"FIRE": "both", "COOK": "to-lms"}


@pytest.mark.parametrize("is_first_by_name", [True, False])
async def test_a_second_mapping_of_a_competence_does_not_hide_the_first(author, is_first_by_name):
    namings = [{"competence_id": SAFE}, {"competence": NAMES[SAFE]}]
    first, second = reversed(namings) if is_first_by_name else namings
    rows = [first | {"certification": "SGA"}, second | {"certification": "EXTRA"}]
    for count in (1, 2):
        await author.commands.save_draft(VPD, mappings_from_json({"mappings": rows[:count]}), "sam", "a test")
    await author.apply()
    await author.rig.run_until_idle()
    assert {"1 certification SGA", "1 certification EXTRA"} <= set(await author.rig.decisions())


async def test_a_scheduled_version_that_loses_all_its_edits_is_cancelled(author):
    await author.apply(APRIL, FIRE=None)
    await author.apply(FIRE="to-lms", overrule=True)
    assert (await author.commands.show(VPD)).later is None
