"""The feed ``moodle-statuses``."""

from datetime import datetime

import pytest

from sandbox.moodle.plugin import comparison, feed
from shared.common.clock import LONDON, FixedClock
from shared.errors import LmsBusyError, LmsMisconfiguredError
from shared.lms.products.moodle.plugin.client import PluginClient
from shared.lms.products.moodle.plugin.reader import StatusReader
from shared.lms.reader_port import Changes, ReadStatus
from tests.unit.shared.lms.conformance.rig_moodle import create_plugin_client, open_plugin_writer
from tests.unit.shared.lms.conformance.rigs import LEARNER, NOW, VPD
from tests.unit.shared.lms.products.moodle.plugin_site import FIRE, FIRE_COURSE, LEARNER_ID, create_plugin_site


class Store:
    """Keeps the cursor and the latest changes."""

    def __init__(self) -> None:
        self.changes = Changes("")

    async def load_cursor(self) -> str:
        return self.changes.cursor

    async def save_changes(self, changes: Changes) -> None:
        self.changes = changes


@pytest.fixture
def clock():
    return FixedClock(NOW)


@pytest.fixture
async def site(tmp_path, clock):
    site = create_plugin_site(tmp_path, clock)
    async with open_plugin_writer(site) as writer:
        await writer.record_completion([FIRE])
    return site


@pytest.fixture
async def read(site):
    store = Store()
    reader = StatusReader(create_plugin_client(site), VPD, store)

    async def read() -> Changes:
        await reader.read()
        return store.changes

    yield read
    await reader.close()


def summarise(changes: Changes) -> list[tuple[str, str]]:
    return [(status.status, status.completed_at[:10]) for status in changes.statuses]


async def test_corrected_copy_arrives_with_each_value_in_its_place(site, read):
    await read()
    site.plugin.correct(
        FIRE_COURSE, LEARNER_ID, FIRE.completed_on, int(datetime(2026, 9, 1, 12, tzinfo=LONDON).timestamp())
    )
    assert (await read()).statuses == [
        ReadStatus(
            LEARNER.idnumber,
            "FIRE",
            "certified",
            completed_at="2026-09-01T12:00:00+01:00",
            expires_on="2027-09-01",
            window_opens_on="2027-09-02",
            replaces=FIRE.completed_on,
            origin="bridge",
        ),
        ReadStatus(LEARNER.idnumber, "FIRE", "removed", completed_at="2026-10-01T00:00:00+01:00", origin="bridge"),
    ]


async def test_courses_are_listed_with_their_periods(site, read):
    site.courses.add("ENDLESS")
    site.courses.add("UNTRACKED", tracks_completion=False)
    listed = [(item.idnumber, item.active_period, item.window_period) for item in (await read()).certifications]
    assert listed == [("ENDLESS", "", ""), ("FIRE", "12 month", "1 day")]


async def test_read_goes_on_through_empty_pages_while_the_plugin_compares(site, read, monkeypatch):
    monkeypatch.setattr(comparison, "USERS_PER_BATCH", 1)
    monkeypatch.setattr(comparison, "SECONDS_PER_CALL", 0)
    monkeypatch.setattr(feed, "MAX_ROWS_PER_PAGE", 1)
    site.courses.enrol(FIRE_COURSE, site.add_account(username="second", idnumber="999-2"))
    assert summarise(await read()) == [("certified", FIRE.completed_on), ("assigned", "")]
    assert summarise(await read()) == []


@pytest.mark.parametrize("archives", [False, True])
async def test_recompletion_reset_is_no_removal(site, read, archives):
    await read()
    site.plugin.reset_by_recompletion(FIRE_COURSE, LEARNER_ID, archives=archives)
    assert summarise(await read()) == [("window-open", FIRE.completed_on)]


async def test_training_expires_after_its_last_valid_day(site, read, clock):
    await read()
    for day, expected in ((1, []), (2, [("expired", ""), ("history", FIRE.completed_on)])):
        clock.set(datetime(2027, 10, day, 0, 10, tzinfo=LONDON))
        site.plugin.run_nightly_task()
        assert summarise(await read()) == expected


async def test_restored_site_is_read_in_full_and_marks_what_it_brought_back(site, read, tmp_path):
    site.back_up(tmp_path / "backup")
    site.plugin.correct(FIRE_COURSE, LEARNER_ID, FIRE.completed_on, 0)
    await read()
    site.restore(tmp_path / "backup")
    changes = await read()
    assert (changes.is_full, changes.is_relisted) == (True, True)
    assert [(status.status, status.is_relisted) for status in changes.statuses] == [("certified", True)]


async def test_busy_lock_loses_no_change(site, read):
    site.faults.busy_locks = 1
    with pytest.raises(LmsBusyError):
        await read()
    assert summarise(await read()) == [("certified", FIRE.completed_on)]


@pytest.mark.parametrize("courses", [[], [{"idnumber": "FIRE", "name": "Fire", "period": ""}]])
async def test_outdated_plugin_is_not_polled_whatever_it_leaves_out(read, monkeypatch, courses):
    results = {"list_courses": courses, "get_site": {"protocol": 2}}

    async def request(_client, function, _result_type):
        return results[function]

    with monkeypatch.context() as patch:
        patch.setattr(PluginClient, "request", request)
        with pytest.raises(LmsMisconfiguredError, match="Install the plugin") as caught:
            await read()
    assert caught.value.finding == "plugin-old"
    assert (await read()).statuses


async def test_cursor_with_too_few_numbers_restarts_the_feed(site):
    store = Store()
    reader = StatusReader(create_plugin_client(site), VPD, store)
    await reader.read()
    first = summarise(store.changes)
    store.changes = Changes(store.changes.cursor.rpartition(".")[0])
    await reader.read()
    await reader.close()
    assert (summarise(store.changes), store.changes.is_full) == (first, True)
