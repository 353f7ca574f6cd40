"""The plugin tells an account that someone deleted from one that a restore lost."""

from tests.acceptance.totara_plugin.conftest import LEARNER, PluginRig


async def test_deleted_account_is_told_from_a_lost_one(rig: PluginRig) -> None:
    site = rig.site
    deleted, not_asked_about = site.add_account("999-2"), site.add_account("999-3")
    suspended = site.add_account("999-4", suspended=True)
    site.delete_account(deleted)
    site.delete_account(not_asked_about)
    backup = site.back_up()
    lost = site.add_account("999-5")
    site.restore(backup)

    unused = map(str, range(10_000, 10_500))  # fills a call
    lms_ids = [*unused, "", "x", "9" * 30, *map(str, (site.account(LEARNER).id, deleted, suspended, lost))]
    assert await rig.accounts.find_deleted_accounts(lms_ids) == {str(deleted)}
    assert await rig.accounts.find_deleted_accounts(["x"]) == set()
