"""Driver ``totara-plugin`` against the sandbox Totara, and account lookup through the plugin."""

from dataclasses import replace
from datetime import datetime
from functools import partial
from pathlib import Path
from time import monotonic
from unittest.mock import Mock

import pytest
from graphql import build_schema, parse, validate

from sandbox.totara.schema import PLUGIN, SDL
from sandbox.totara.site import SandboxTotara
from shared.common.clock import LONDON
from shared.errors import LmsMisconfiguredError
from shared.lms.account_settings import LinkSettings
from shared.lms.linking_port import AccountLink
from shared.lms.products.totara import plugin_client
from shared.lms.products.totara.hr_import.plugin_writer import PluginHrImport
from shared.lms.products.totara.hr_import.state import ImportState
from shared.lms.products.totara.plugin_client import (
    OPERATIONS,
    SITE_CACHE_SECONDS,
    _build_document,
)
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from shared.lms.writer_port import (
    AccountSearchCriteria,
    Certification,
    Evidence,
    ListingUnsupportedError,
    OperationResult,
)
from tests.support.lms.links import load_no_links
from tests.support.lms.totara import CLOCK
from tests.unit.shared.lms.conformance.rig_totara import IMPORT, ImportSite, new_graphql, new_plugin, new_site
from tests.unit.shared.lms.products.totara.graphql.conftest import APPLIED, TOM, ZOE, rejected


@pytest.fixture
async def site(tmp_path: Path) -> SandboxTotara:
    site = new_site(tmp_path, CLOCK)
    site.add_certification("FIRE", "expiry")
    site.add_certification("IG")
    await new_graphql(site).ensure_account([ZOE, TOM])
    return site


@pytest.fixture
def driver(site: SandboxTotara) -> TotaraPlugin:
    return TotaraPlugin(new_plugin(site), "Europe/London", load_no_links, assigns=True)


def completion(day: str, certification: str = "FIRE", idnumber: str = ZOE.idnumber) -> Certification:
    return Certification(idnumber, certification, day, "")


@pytest.mark.parametrize("operation", OPERATIONS)
def test_every_operation_matches_the_plugin_schema(operation: str) -> None:
    schema = build_schema(SDL + PLUGIN.read_text("utf-8"))
    assert validate(schema, parse(_build_document(operation, {"rows": []})["query"])) == []


async def test_a_completion_is_certified_and_the_same_again_changes_nothing(
    site: SandboxTotara, driver: TotaraPlugin
) -> None:
    for _ in range(2):
        assert await driver.record_completion([completion("2026-10-01"), completion("2026-10-02", "IG")]) == [
            APPLIED,
            APPLIED,
        ]
        assert [row["state"] for row in site.completions()] == ["certified", "certified"]
        assert site.history() == []


async def test_harmful_completions_are_rejected_and_the_rest_applied(site: SandboxTotara, driver: TotaraPlugin) -> None:
    completions = [
        completion("2025-10-01"),
        completion("2027-01-01"),
        completion("2026-10-01", "NONE"),
        completion("2026-10-01", idnumber="999-9"),
        completion("2026-10-01"),
    ]
    assert await driver.record_completion(completions) == [
        rejected("run-out"), rejected("date-in-future"), rejected("certification-unknown"),
        rejected("unknown-account"), APPLIED,
    ]  # fmt: skip
    assert len(site.completions()) == 1


async def test_withdrawing_a_completion_restores_the_previous_one(site: SandboxTotara, driver: TotaraPlugin) -> None:
    await driver.record_completion([completion("2026-09-01", "IG")])
    await driver.record_completion([completion("2026-10-01", "IG")])
    assert await driver.withdraw_completion([completion("2026-10-01", "IG")]) == [APPLIED]
    (row,) = site.completions("IG")
    assert (row["state"], datetime.fromtimestamp(row["completed"], LONDON).date().isoformat()) == (
        "certified", "2026-09-01",
    )  # fmt: skip
    assert await driver.withdraw_completion([completion("2026-09-01", "IG")]) == [APPLIED]
    assert site.completions("IG") == []  # the import had assigned the person


async def test_evidence_is_there_once_and_follows_a_correction(site: SandboxTotara, driver: TotaraPlugin) -> None:
    item = Evidence(ZOE.idnumber, "77", "Blood Transfusion", "2026-10-01", "2027-10-01")
    for evidence in (item, item, replace(item, expires_on="2028-10-01")):
        assert await driver.add_evidence([evidence]) == [APPLIED]
    assert [row["name"] for row in site.evidence()] == [
        "Completed certification : Blood Transfusion (until 2028-10-01)"
    ]
    assert await driver.withdraw_evidence([item]) == [APPLIED]
    assert site.evidence() == []


async def test_call_has_at_most_four_certifications_and_results_keep_their_order(site: SandboxTotara) -> None:
    plugin = Mock(wraps=new_plugin(site))
    names = ["Z", "IG", "A", "B", "FIRE", "C"]
    results = await TotaraPlugin(plugin, "Europe/London", load_no_links, assigns=True).record_completion(
        [completion("2026-10-01", name) for name in names]
    )
    assert [name for name, result in zip(names, results, strict=True) if result == APPLIED] == ["IG", "FIRE"]
    assert [len(call.args[1]["rows"]) for call in plugin.request.call_args_list] == [4, 2]


async def test_site_is_listed_without_the_plugin(site: SandboxTotara) -> None:
    site.add_user(username="old", email="old@trust.example")
    accounts = new_graphql(site)
    listed = {account.username: account.email async for page in accounts.list_site_accounts() for account in page}
    assert listed.keys() - {"apiservice"} == {"zoe", "tom", "old"}
    assert not listed["old"]
    assert not await accounts.can_link()
    with pytest.raises(ListingUnsupportedError, match="nstall the"):
        await accounts.link_accounts([AccountLink("999-3", "6")])


async def test_outdated_plugin_is_sent_nothing_until_it_is_upgraded(site: SandboxTotara, driver: TotaraPlugin) -> None:
    site.settings.plugin_protocol = 8
    accounts = new_graphql(site, plugin=new_plugin(site))
    calls = (
        partial(driver.record_completion, [completion("2026-10-01")]),
        partial(driver.add_evidence, [Evidence(ZOE.idnumber, "77", "Blood Transfusion", "2026-10-01", "")]),
        partial(accounts.update_account, [replace(ZOE, last_name="Married")]),
    )
    assert [finding.code for finding in await driver.check()] == ["plugin-old"]
    for call in calls:
        with pytest.raises(LmsMisconfiguredError, match="Install the plugin"):
            await call()
    assert (site.completions(), site.evidence()) == ([], [])
    site.settings.plugin_protocol = 9
    assert [await call() for call in calls] == [[APPLIED]] * 3


async def test_hr_import_reports_a_linked_account_by_its_key_after_a_restart(tmp_path: Path) -> None:
    rig = ImportSite(tmp_path / "import")
    userid = rig.site.add_user(idnumber="HR1", username="old", totarasync=1, timemodified=1)

    async def start() -> PluginHrImport:
        state = await ImportState.load(rig.storage)
        plugin = new_plugin(rig.site)
        return PluginHrImport(IMPORT, rig.drop_folder, rig.clock, plugin=plugin, link=LinkSettings(), state=state)

    driver = await start()
    await driver.link_accounts([AccountLink(ZOE.idnumber, str(userid))])
    await driver.ensure_account([ZOE, TOM])
    rig.run()
    results = await (await start()).fetch_deferred_results()
    assert {item.key: item.result for item in results} == {ZOE.idnumber: APPLIED, TOM.idnumber: APPLIED}
    assert [(user["idnumber"], user["username"]) for user in rig.site.users()] == [("HR1", "zoe"), ("999-2", "tom")]


async def test_listings_are_paged_and_have_profile_fields(
    site: SandboxTotara, driver: TotaraPlugin, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sandbox.totara.plugin.listing.MAX_ACCOUNTS_PER_PAGE", 1)
    monkeypatch.setattr("sandbox.totara.plugin.listing.MIN_RECORDS_PER_PAGE", 1)
    site.put_field("zoe", "dob", "633873600")
    await driver.record_completion([completion("2026-10-01", idnumber=person.idnumber) for person in (ZOE, TOM)])
    accounts = [page async for page in driver.list_accounts("999-")]
    training = [page async for page in driver.list_training("999-")]
    for pages in (accounts, training):
        assert [[item.idnumber for item in page] for page in pages] == [[ZOE.idnumber], [TOM.idnumber], []]
    assert accounts[0][0].fields["dob"] == "1990-02-01"


async def test_each_plugin_problem_has_its_finding(site: SandboxTotara, driver: TotaraPlugin) -> None:
    assert await driver.check() == []
    site.settings.capabilities -= {"local/esrbridge:exchange"}
    assert [finding.code for finding in await driver.check()] == ["right-missing"]
    site.settings.plugin = False
    assert [finding.code for finding in await driver.check()] == ["plugin-missing"]
    site.settings.client_disabled = True
    assert [finding.code for finding in await driver.check()] == ["client-refused"]


async def test_plugin_detects_a_taken_email_in_another_case(site: SandboxTotara) -> None:
    accounts = new_graphql(site, plugin=new_plugin(site), link=LinkSettings(by="email"))
    new = replace(TOM, idnumber="999-3", username="third", email="ZOE@trust.example")
    assert await accounts.ensure_account([new]) == [OperationResult("rejected", "email-taken")]
    (candidates,) = await accounts.find_candidates([AccountSearchCriteria("999-3", email="ZOE@trust.example")])
    assert [candidate.username for candidate in candidates] == ["zoe"]


async def test_with_the_plugin_people_are_found_without_reading_everybody(site: SandboxTotara) -> None:
    site.put_field("zoe", "ninumber", "QQ 12 34 56 C")
    link = LinkSettings(by="ni_number", ni_number_field="ninumber", birth_date_field="dob")
    accounts = new_graphql(site, plugin=new_plugin(site), link=link)
    (candidates,) = await accounts.find_candidates(
        [AccountSearchCriteria("999-3", ni_number="QQ123456C", last_name="O'Placeholder")]
    )
    assert [candidate.idnumber for candidate in candidates] == ["999-1"]
    assert await accounts.ensure_account([ZOE, replace(TOM, last_name="Changed")]) == [APPLIED, APPLIED]
    assert site.users()[1]["lastname"] == "Changed"


async def test_version_is_asked_for_again_after_a_while_or_a_failure(site: SandboxTotara, monkeypatch) -> None:
    plugin = new_plugin(site)
    await plugin.describe_site()
    site.settings.plugin_protocol = 10
    assert (await plugin.describe_site())["protocol"] == 9
    later = monotonic() + SITE_CACHE_SECONDS
    monkeypatch.setattr(plugin_client, "monotonic", lambda: later)
    assert (await plugin.describe_site())["protocol"] == 10
    site.settings.plugin_protocol = 11
    with pytest.raises(LmsMisconfiguredError):
        await plugin.request("health", {"unknown": True})
    assert (await plugin.describe_site())["protocol"] == 11


@pytest.mark.parametrize("capability", ["moodle/site:viewfullnames", "moodle/user:viewhiddendetails"])
async def test_hidden_fields_are_written_but_not_verified(site: SandboxTotara, capability: str) -> None:
    site.settings.hides_suspension = True
    site.settings.capabilities -= {capability}
    accounts = new_graphql(site)
    assert await accounts.update_account([replace(ZOE, last_name="Married", suspended=True)]) == [APPLIED]
    assert await accounts.suspend([TOM.idnumber]) == [APPLIED]
    assert (site.user(ZOE.idnumber)["lastname"], site.user(TOM.idnumber)["suspended"]) == ("Married", 1)
    with pytest.raises(ListingUnsupportedError, match=capability):
        await anext(accounts.list_accounts("999-"))


async def test_deleted_accounts_need_the_plugin(site: SandboxTotara) -> None:
    site.settings.plugin = False
    for plugin in (new_plugin(site), None):
        with pytest.raises(ListingUnsupportedError, match="nstall"):
            await new_graphql(site, plugin=plugin).find_deleted_accounts(["4"])
