"""Listing a trust's accounts and ratings in Moodle, and correcting a rating."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx2
import pytest

from sandbox.moodle.access import FUNCTIONS, PLUGIN
from sandbox.moodle.http import create_app
from sandbox.moodle.site import TOKEN, SandboxMoodle
from shared.errors import LmsMisconfiguredError
from shared.lms.products.moodle import listing
from shared.lms.products.moodle.plugin.responses import Training
from shared.lms.products.moodle.writer import MoodleRest
from shared.lms.writer_port import ListingUnsupportedError
from tests.unit.shared.lms.conformance.rig_moodle import FIELDS, create_site, open_plugin_writer, settings
from tests.unit.shared.lms.conformance.rigs import LEARNER
from tests.unit.shared.lms.memory_storage import FakeBridgeRecords


class ThreeAccounts(FakeBridgeRecords):
    async def list_idnumbers(self) -> list[str]:
        return ["999-1", "999-2", "999-404"]


@pytest.fixture
def site(tmp_path: Path) -> SandboxMoodle:
    site = create_site(tmp_path)
    site.offer(*FUNCTIONS, PLUGIN)
    for number, idnumber in enumerate(("999-1", "999-2", "998-1")):
        name = f"u{number}"
        site.add_account(username=name, firstname="Fern", lastname="Mock", email=f"{name}@x.example", idnumber=idnumber)
    return site


@pytest.fixture
async def driver(site: SandboxMoodle) -> AsyncIterator[MoodleRest]:
    driver = MoodleRest(
        settings(),
        FIELDS,
        lambda: TOKEN,
        transport=httpx2.ASGITransport(create_app(site)),
        records=ThreeAccounts(LEARNER),
    )
    yield driver
    await driver.close()


async def read_all(pages: Any) -> list[Any]:
    return [item async for page in pages for item in page]


async def test_accounts_are_listed_as_the_site_holds_them(site: SandboxMoodle, driver: MoodleRest) -> None:
    site.change(next(user["id"] for user in site.accounts() if user["idnumber"] == "999-2"), suspended=1)
    accounts = await read_all(driver.list_accounts("999-"))
    assert [(account.idnumber, account.email, account.suspended) for account in accounts] == [
        ("999-1", "u0@x.example", False),
        ("999-2", "u1@x.example", True),
    ]


async def test_hidden_accounts_are_not_taken_for_missing(site: SandboxMoodle, driver: MoodleRest) -> None:
    site.allow()
    with pytest.raises(LmsMisconfiguredError):
        await read_all(driver.list_accounts("999-"))


async def test_whole_site_is_listed_in_pages_without_the_service_account(site, driver, monkeypatch):
    monkeypatch.setattr(listing, "ACCOUNTS_PER_PAGE", 2)
    monkeypatch.setattr(listing, "MAX_ID_GAP", 2)
    for number in range(5):
        site.add_account(username=f"old{number}", firstname="Rowan", lastname="Mock", email=f"old{number}@x.example")
    accounts = await read_all(driver.list_site_accounts())
    known = {account.username for account in accounts if account.idnumber == settings().moodle.known_user}
    assert {account.username for account in accounts} - known == {"u0", "u1", "u2", *(f"old{n}" for n in range(5))}


async def test_missing_accounts_are_found_in_one_call(site, driver):
    missing = [f"999-{number}" for number in range(5000, 5300)]
    assert await driver.find_missing_accounts(["999-1", *missing]) == missing
    assert [name for name, _ in site.calls].count(PLUGIN) == 1


async def test_deleted_accounts_need_the_plugin(site, driver):
    site.offer(*FUNCTIONS)
    async with open_plugin_writer(site) as writer:
        for accounts in (driver, writer):
            with pytest.raises(ListingUnsupportedError, match="nstall"):
                await accounts.find_deleted_accounts(["5"])


@pytest.mark.parametrize(
    ("kind", "origin", "listed"),
    [("certification", "bridge", ""), ("certification", "lms", "2027-03-02"), ("evidence", "bridge", "2027-03-02")],
)
def test_expiry_that_a_period_gave_to_a_copy_is_not_compared(kind, origin, listed):
    record = Training(
        "999-1", kind, "FIRE", "2026-03-02", "2027-03-02", origin, removed=False, replaces="", calculated=True
    )
    assert record.to_observed().expires_on == listed
