"""How the driver ``moodle-plugin`` starts, stops and undoes resets."""

from datetime import timedelta

import pytest

from sandbox.moodle.plugin import resets
from shared.lms.linking_port import AccountLink
from shared.lms.reset_port import DueReset
from tests.unit.shared.lms.conformance.rig_moodle import open_plugin_writer
from tests.unit.shared.lms.conformance.rigs import LEARNER, NOW
from tests.unit.shared.lms.products.moodle.plugin_site import FIRE_COURSE, LEARNER_ID, create_plugin_site, list_calls

KEYS = frozenset({LEARNER.idnumber})
LONG_AGO = NOW - timedelta(days=400)


@pytest.fixture
def site(tmp_path):
    site = create_plugin_site(tmp_path)
    site.courses.enrol(FIRE_COURSE, LEARNER_ID)
    site.courses.complete_activity(FIRE_COURSE, LEARNER_ID, at=int(LONG_AGO.timestamp()))
    return site


def get_state(site):
    (record,) = site.plugin.view_training(LEARNER_ID, FIRE_COURSE).values()
    return record.state


def get_state_next_morning(site):
    site.plugin.run_nightly_task()
    return get_state(site)


async def test_only_a_change_in_the_managed_accounts_is_sent(site):
    async with open_plugin_writer(site) as writer:
        assert await writer.preview_resets([*KEYS, "999-unknown"]) == [
            DueReset(LEARNER.idnumber, "FIRE", str(LONG_AGO.date()))
        ]
        assert get_state_next_morning(site) == "current"
        for _ in range(2):
            await writer.set_managed_accounts("999-", KEYS, is_planned=False)
    assert (len(list_calls(site, "set_managed")), get_state_next_morning(site)) == (1, "reset")


async def test_another_trust_on_the_site_neither_stops_nor_undoes_resets(site):
    async with open_plugin_writer(site) as writer:
        await writer.set_managed_accounts("999-", KEYS, is_planned=False)
        await writer.set_managed_accounts("998-", frozenset(), is_planned=False)
        assert get_state_next_morning(site) == "reset"
        await writer.undo_resets("998-")
    assert get_state(site) == "reset"


async def test_return_to_plan_mode_drops_approved_resets(site):
    async with open_plugin_writer(site) as writer:
        await writer.set_managed_accounts("999-", KEYS, is_planned=True)
        await writer.set_managed_accounts("999-", frozenset(), is_planned=True)
    assert get_state_next_morning(site) == "current"


async def test_undoing_a_wrong_link_puts_the_work_back(site):
    site.change(LEARNER_ID, idnumber="own")
    link = AccountLink(LEARNER.idnumber, str(LEARNER_ID))
    async with open_plugin_writer(site) as writer:
        await writer.link_accounts([link])
        await writer.set_managed_accounts("999-", KEYS, is_planned=False)
        assert get_state_next_morning(site) == "reset"
        await writer.unlink_accounts([link], retracts_training=True)
    assert get_state_next_morning(site) == "current"


@pytest.mark.parametrize(("limit", "count"), [(0, 1), (10, 0)])
async def test_waiting_resets_are_fetched_only_if_the_site_has_some(site, monkeypatch, limit, count):
    monkeypatch.setattr(resets, "MIN_LIMIT", limit)
    async with open_plugin_writer(site) as writer:
        await writer.set_managed_accounts("999-", KEYS, is_planned=False)
        site.plugin.run_nightly_task()
        await writer.describe_plugin()
        site.calls.clear()
        assert (len(await writer.list_waiting_resets("999-")), bool(site.calls)) == (count, bool(count))
        await writer.approve_resets([DueReset(LEARNER.idnumber, "FIRE", str(LONG_AGO.date()))])
    assert get_state_next_morning(site) == "reset"
