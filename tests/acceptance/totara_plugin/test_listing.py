"""The Totara drivers list a trust's accounts and training as the site holds them now."""

from contextlib import aclosing
from dataclasses import replace

import pytest

from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.writer_port import Account, Evidence, ObservedTraining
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


async def test_expiry_that_totara_calculated_is_listed_only_for_its_own_completions(rig: PluginRig) -> None:
    rig.site.add_certification("IG")
    rig.site.complete(LEARNER, "IG", days_ago(30))
    rig.site.assign(LEARNER, "FIRE")
    await rig.record(days_ago(20))
    for name in ("FIRE", "IG"):
        rig.site.edit_expiry(LEARNER, name, days_ago(-100))
        assert rig.site.record(LEARNER, name).expires_on == days_ago(-100)
    expiries = {item.reference: (item.origin, item.expires_on) for item in await rig.list_training()}
    assert expiries == {"FIRE": ("bridge", ""), "IG": ("lms", str(days_ago(-100)))}


async def test_expiry_of_evidence_is_listed_as_written_and_can_be_put_back(rig: PluginRig) -> None:
    async def list_expiries() -> dict[str, str]:
        return {item.reference: item.expires_on for item in await rig.list_training()}

    item = Evidence(LEARNER, "E1", "Moving & Handling (level 2)", str(days_ago(400)), str(days_ago(-200)))
    items = [item, replace(item, reference="E2", name="Long " * 60, expires_on=str(days_ago(35)))]
    await rig.driver.add_evidence([*items, replace(item, reference="E3", expires_on="")])
    written = {item.reference: item.expires_on for item in items} | {"E3": ""}
    assert await list_expiries() == written
    rig.site.edit_evidence_expiry(LEARNER, "E1", days_ago(-10))
    assert await list_expiries() == written | {"E1": str(days_ago(-10))}
    await rig.driver.add_evidence([replace(item, replaces=(item.completed_on,))])
    assert (await list_expiries(), len(rig.site.evidence(LEARNER))) == (written, 3)
