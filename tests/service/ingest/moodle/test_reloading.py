"""A change of settings makes a feed due only for the trust that it concerns."""

import os

import pytest


@pytest.mark.parametrize("change", ["nothing", "settings", "token"])
async def test_a_feed_keeps_its_schedule_unless_its_trust_changed(moodle_rig, tmp_path, change):
    previous = moodle_rig.make_poller()
    while await previous.run():
        pass
    if change == "token":
        os.utime(tmp_path / "token", (1, 1))
    poller = moodle_rig.make_poller(mode="plan" if change == "settings" else "live")
    poller.inherit(previous)
    assert (poller.training_read_at[moodle_rig.vpd] is None) == (change != "nothing")

    poller.training_read_at[moodle_rig.vpd] = None
    while await poller.run():
        pass
    was_read = poller.training_read_at[moodle_rig.vpd] is not None
    assert was_read == (change != "nothing")
