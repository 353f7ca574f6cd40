"""The plugin reports edits and removals, and tells them from everything else that changes a completion."""

import pytest

from tests.acceptance.totara_plugin.conftest import LEARNER, PluginRig, days_ago

EXPIRED, WINDOW_OPEN, OLD, RECENT, NEWEST = map(days_ago, (400, 350, 100, 50, 10))


async def test_removal_is_reported_and_the_day_can_return(rig: PluginRig) -> None:
    rig.site.complete(LEARNER, "FIRE", OLD)
    assert await rig.read_feed() == {("certified", OLD, "lms", None)}
    rig.site.remove(LEARNER, "FIRE", OLD)
    assert await rig.list_days() == {OLD: "removed"}
    assert await rig.read_feed() == {("assigned", None, "", None), ("removed", OLD, "lms", None)}
    rig.site.complete(LEARNER, "FIRE", OLD)
    assert await rig.read_feed() == {("certified", OLD, "lms", None)}
    assert await rig.read_feed() == set()


async def test_edits_form_a_chain_and_keep_the_origin(rig: PluginRig) -> None:
    rig.site.assign(LEARNER, "FIRE")
    await rig.record(RECENT)
    rig.site.redate(LEARNER, "FIRE", RECENT, OLD)
    assert await rig.list_days() == {RECENT: "removed", OLD: "bridge"}
    rig.site.redate(LEARNER, "FIRE", OLD, NEWEST)
    assert await rig.read_feed() == {
        ("certified", NEWEST, "bridge", OLD),
        ("removed", OLD, "bridge", RECENT),
        ("removed", RECENT, "bridge", None),
    }
    rig.site.redate(LEARNER, "FIRE", NEWEST, RECENT)
    assert await rig.read_feed() == {
        ("certified", RECENT, "bridge", NEWEST),
        ("removed", NEWEST, "bridge", OLD),
        ("removed", OLD, "bridge", None),
    }


async def test_edit_is_recognised_after_cron_has_expired_the_new_date(rig: PluginRig) -> None:
    rig.site.complete(LEARNER, "FIRE", RECENT)
    await rig.read_feed()
    rig.site.redate(LEARNER, "FIRE", RECENT, EXPIRED)
    rig.site.run_cron()
    assert await rig.read_feed() == {
        ("expired", None, "", None),
        ("history", EXPIRED, "lms", RECENT),
        ("removed", RECENT, "lms", None),
    }


async def test_history_can_be_edited_and_removed(rig: PluginRig) -> None:
    rig.site.complete(LEARNER, "FIRE", OLD)
    rig.site.complete(LEARNER, "FIRE", NEWEST)
    await rig.read_feed()
    rig.site.redate(LEARNER, "FIRE", OLD, RECENT)
    assert await rig.read_feed() == {("history", RECENT, "lms", OLD), ("removed", OLD, "lms", None)}
    rig.site.remove(LEARNER, "FIRE", RECENT)
    assert await rig.read_feed() == {("removed", RECENT, "lms", OLD)}


async def test_removing_a_renewal_is_not_an_edit_to_the_previous_day(rig: PluginRig) -> None:
    rig.site.complete(LEARNER, "FIRE", OLD)
    rig.site.complete(LEARNER, "FIRE", NEWEST)
    await rig.read_feed()
    rig.site.remove(LEARNER, "FIRE", NEWEST)
    assert await rig.read_feed() == {("certified", OLD, "lms", None), ("removed", NEWEST, "lms", None)}


async def test_learning_after_a_removal_is_not_an_edit(rig: PluginRig) -> None:
    await rig.record(OLD)
    rig.site.remove(LEARNER, "FIRE", OLD)
    rig.site.complete(LEARNER, "FIRE", NEWEST)
    assert await rig.read_feed() == {("certified", NEWEST, "lms", None), ("removed", OLD, "bridge", None)}


@pytest.mark.parametrize("own_day", [EXPIRED, OLD], ids=["stays in the history", "becomes current"])
async def test_edit_after_the_removal_of_another_completion_replaces_the_right_one(rig: PluginRig, own_day) -> None:
    await rig.record(NEWEST)
    rig.site.complete(LEARNER, "FIRE", own_day)
    await rig.read_feed()
    rig.site.remove(LEARNER, "FIRE", NEWEST)
    rig.site.redate(LEARNER, "FIRE", own_day, days_ago(60))
    rig.site.redate(LEARNER, "FIRE", days_ago(60), RECENT)
    assert {(RECENT, "lms", own_day), (NEWEST, "bridge", None)} <= {item[1:] for item in await rig.read_feed()}
    assert await rig.list_days() == {own_day: "removed", RECENT: "lms", NEWEST: "removed"}


async def test_learning_that_is_edited_before_the_next_poll_does_not_replace_a_removed_copy(rig: PluginRig) -> None:
    await rig.record(OLD)
    rig.site.remove(LEARNER, "FIRE", OLD)
    rig.site.complete(LEARNER, "FIRE", NEWEST)
    rig.site.redate(LEARNER, "FIRE", NEWEST, RECENT)
    assert await rig.read_feed() == {("certified", RECENT, "lms", None), ("removed", OLD, "bridge", None)}


async def test_copy_that_is_renewed_and_edited_before_the_next_poll_stays_a_copy(rig: PluginRig) -> None:
    await rig.record(OLD)
    rig.site.complete(LEARNER, "FIRE", RECENT)
    rig.site.redate(LEARNER, "FIRE", OLD, days_ago(20))
    rig.site.redate(LEARNER, "FIRE", RECENT, days_ago(60))
    assert await rig.list_days() == {OLD: "removed", days_ago(20): "bridge", days_ago(60): "lms"}


async def test_window_expiry_unassignment_and_renewal_remove_nothing(rig: PluginRig) -> None:
    site = rig.site
    site.complete(LEARNER, "FIRE", WINDOW_OPEN)
    await rig.read_feed()
    site.run_cron()
    assert await rig.read_feed() == {("window-open", WINDOW_OPEN, "lms", None), ("history", WINDOW_OPEN, "lms", None)}
    site.unassign(LEARNER, "FIRE")
    assert await rig.read_feed() == {("gone", None, "", None)}
    site.assign(LEARNER, "FIRE")
    assert await rig.read_feed() == {("window-open", WINDOW_OPEN, "lms", None)}
    site.run_cron(days_ahead=30)
    assert await rig.read_feed() == {("expired", None, "", None)}
    site.unassign(LEARNER, "FIRE")
    site.assign(LEARNER, "FIRE")
    assert await rig.read_feed() == set()
    site.complete(LEARNER, "FIRE", NEWEST)
    assert await rig.read_feed() == {("certified", NEWEST, "lms", None)}
    site.unassign(LEARNER, "FIRE")
    assert await rig.read_feed() == {("gone", None, "", None), ("history", NEWEST, "lms", None)}
    assert await rig.list_days() == {WINDOW_OPEN: "lms", NEWEST: "lms"}


@pytest.mark.parametrize("ending", ["expiry", "renewal"])
async def test_deleting_one_of_two_rows_of_a_day_removes_nothing(rig: PluginRig, ending: str) -> None:
    day = EXPIRED if ending == "expiry" else WINDOW_OPEN
    rig.site.complete(LEARNER, "FIRE", day)
    rig.site.run_cron(days_ahead=-50 if ending == "expiry" else 0)
    await rig.read_feed()
    rig.site.remove(LEARNER, "FIRE", day, rows="history")
    assert await rig.read_feed() == set()
    if ending == "expiry":
        rig.site.run_cron()
        assert await rig.read_feed() == {("expired", None, "", None)}
    else:
        rig.site.complete(LEARNER, "FIRE", NEWEST)
        assert await rig.read_feed() == {("certified", NEWEST, "lms", None)}


async def test_changed_idnumber_and_deleted_account_remove_nothing(rig: PluginRig) -> None:
    rig.site.assign(LEARNER, "FIRE")
    await rig.record(OLD)
    await rig.read_feed()
    rig.site.edit_account(LEARNER, idnumber="999-2")
    assert await rig.read_feed() == {("gone", None, "", None), ("certified", OLD, "bridge", None)}
    rig.site.delete_account("999-2")
    assert await rig.read_feed() == {("gone", None, "", None)}
    assert await rig.list_days() == {}


@pytest.mark.parametrize(("days_ago", "kept"), [(29, {("gone", None, "", None)}), (31, set())])
async def test_key_of_a_deleted_account_is_reported_and_stays_for_30_days(rig: PluginRig, days_ago, kept) -> None:
    await rig.record(OLD)
    await rig.read_feed()
    rig.site.delete_account(LEARNER, days_ago)
    assert await rig.read_feed() == {("gone", None, "", None)}
    rig.cursor = ""
    assert await rig.read_feed() == kept


async def test_correction_by_the_bridge_is_no_edit_and_leaves_no_marker(rig: PluginRig) -> None:
    rig.site.assign(LEARNER, "FIRE")
    await rig.record(RECENT)
    await rig.read_feed()
    await rig.withdraw(RECENT)
    await rig.record(OLD)
    assert await rig.read_feed() == {("certified", OLD, "bridge", None), ("removed", RECENT, "bridge", None)}
    assert await rig.list_days() == {OLD: "bridge"}


async def test_recording_a_day_that_the_learner_completed_keeps_its_origin(rig: PluginRig) -> None:
    rig.site.complete(LEARNER, "FIRE", OLD)
    assert await rig.record(OLD) == "applied"
    assert await rig.list_days() == {OLD: "lms"}


async def test_restore_restarts_the_feed_with_only_the_removals_made_since(rig: PluginRig) -> None:
    for day in (WINDOW_OPEN, OLD, RECENT):
        rig.site.complete(LEARNER, "FIRE", day)
    await rig.read_feed()
    rig.site.remove(LEARNER, "FIRE", WINDOW_OPEN)
    await rig.read_feed()
    backup = rig.site.back_up()
    rig.site.complete(LEARNER, "FIRE", NEWEST)
    await rig.read_feed()
    rig.site.restore(backup)
    rig.site.remove(LEARNER, "FIRE", OLD)
    assert await rig.read_feed() == {("certified", RECENT, "lms", None), ("removed", OLD, "lms", None)}
    assert rig.restarted
    assert await rig.read_feed() == set()
    assert await rig.list_days() == {WINDOW_OPEN: "removed", OLD: "removed", RECENT: "lms"}


async def test_day_that_a_restore_brought_back_stays_marked_until_it_is_entered_again(rig: PluginRig) -> None:
    rig.site.complete(LEARNER, "FIRE", OLD)
    backup = rig.site.back_up()
    await rig.read_feed()
    assert rig.relisted_days == set()
    rig.site.restore(backup)
    await rig.read_feed()
    rig.site.complete(LEARNER, "FIRE", NEWEST)
    assert await rig.read_feed() == {("certified", NEWEST, "lms", None), ("history", OLD, "lms", None)}
    assert rig.relisted_days == {OLD}
    await rig.withdraw(OLD)
    rig.site.complete(LEARNER, "FIRE", OLD)
    assert (await rig.read_feed(), rig.relisted_days) == ({("history", OLD, "lms", None)}, set())


async def test_edited_idnumber_lists_everything_again_except_removals_that_were_read(rig):
    """A removal that is reported again would undo the trust's rejection of it."""
    read, unread, kept = days_ago(30), days_ago(20), days_ago(10)
    for day in (kept, unread, read):
        rig.site.complete(LEARNER, "FIRE", day)
    await rig.read_feed()
    rig.site.remove(LEARNER, "FIRE", read)
    await rig.read_feed()
    rig.site.remove(LEARNER, "FIRE", unread)
    await rig.list_training()
    rig.site.change_idnumber("FIRE", "FIRE-L1")
    assert {row[:2] for row in await rig.read_feed()} == {("gone", None), ("certified", kept), ("removed", unread)}
