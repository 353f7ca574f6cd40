"""The Totara drivers list a trust's accounts and training as the site holds them now."""

from contextlib import aclosing

import pytest

from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.writer_port import Account, ObservedTraining
from tests.acceptance.totara_plugin.conftest import LEARNER, PluginRig, days_ago


class ClosingGraphql(TotaraGraphql):
    aclose = TotaraGraphql.close


def open_accounts(rig: PluginRig, *, with_plugin: bool) -> aclosing:
    return aclosing(ClosingGraphql(rig.settings, lambda: rig.secret, plugin=rig.client if with_plugin else None))


def new_account(number: int) -> Account:
    return Account(
        idnumber=f"999-{number}",
        username=f"person{number}",
        account_type="PERM",
        first_name="Zoe",
        last_name="Placeholder",
        email=f"person{number}@trust.example",
    )


async def test_training_is_listed_for_one_trust_or_for_named_people(rig: PluginRig) -> None:
    for idnumber in ("999-2", "998-1"):
        rig.site.add_account(idnumber)
        rig.site.complete(idnumber, "FIRE", days_ago(30))
    await rig.record(days_ago(20))
    assert sorted((item.idnumber, item.origin) for item in await rig.list_training()) == [
        (LEARNER, "bridge"),
        ("999-2", "lms"),
    ]
    expires_on = str(rig.site.record("999-2", "FIRE").expires_on)
    assert await rig.list_training("999-2", "999-404") == [
        ObservedTraining("999-2", "certification", "FIRE", str(days_ago(30)), expires_on, "lms")
    ]


@pytest.mark.parametrize("with_plugin", [True, False])
async def test_accounts_are_listed_as_they_are_now(rig: PluginRig, *, with_plugin: bool) -> None:
    rig.site.add_account("998-1")
    async with open_accounts(rig, with_plugin=with_plugin) as driver:
        for suspended in (False, True):
            rig.site.edit_account(LEARNER, suspended=suspended)
            accounts = [account async for page in driver.list_accounts("999-") for account in page]
            assert [(account.idnumber, account.suspended, account.auth) for account in accounts] == [
                (LEARNER, suspended, "manual" if with_plugin else "")
            ]


@pytest.mark.parametrize("with_plugin", [True, False])
async def test_cache_does_not_hide_an_emptied_site(
    rig: PluginRig, monkeypatch: pytest.MonkeyPatch, *, with_plugin: bool
) -> None:
    monkeypatch.setattr("shared.lms.products.totara.graphql.index.PAGE_SIZE", 2)
    accounts = [new_account(number) for number in (2, 3, 4)]
    async with open_accounts(rig, with_plugin=with_plugin) as driver:
        await driver.ensure_account(accounts)
        await driver.find_account("999-404")  # reads to the last page
        rig.site.empty()
        rig.site.add_account("999-3", "person3", last_name="Restored")
        assert [result.status for result in await driver.ensure_account(accounts)] == ["applied"] * 3
    assert [rig.site.account(account.idnumber).last_name for account in accounts] == ["Placeholder"] * 3


async def test_purge_is_marked_without_days_and_only_where_it_applied(rig):
    rig.site.add_certification("IG")
    for name in ("FIRE", "IG"):
        rig.site.complete(LEARNER, name, days_ago(30))
    await rig.read_feed()

    rig.site.purge(LEARNER, "FIRE")
    rig.site.remove(LEARNER, "IG", days_ago(30))

    records = {(item.reference, item.completed_on, item.is_removed) for item in await rig.list_training()}
    assert records == {("FIRE", "", True), ("IG", str(days_ago(30)), True)}
