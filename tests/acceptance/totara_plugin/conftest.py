"""A site with one learner, and the bridge's own Totara drivers connected to it."""

from collections.abc import AsyncIterator
from datetime import date, datetime, timedelta
from functools import partial
from pathlib import Path

import pytest

from shared.common.clock import LONDON
from shared.config.lms import LmsSettings
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.products.totara.plugin_client import create_plugin_client
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from shared.lms.requirement_feed import ListedAccount, fetch_page
from shared.lms.writer_port import Certification
from tests.acceptance.sites import Site, open_site
from tests.support.lms.links import load_no_links

LEARNER = "999-1"


def days_ago(days: int) -> date:
    return datetime.now(LONDON).date() - timedelta(days=days)


class PluginRig:
    def __init__(self, site: Site) -> None:
        self.site = site
        self.settings = LmsSettings.model_validate(site.lms_settings)
        self.secret = self.settings.plugin_secret.read_text("utf-8").strip()
        self.client = create_plugin_client(self.settings, lambda: self.secret, None)
        self.driver = TotaraPlugin(self.client, "Europe/London", load_no_links)
        self.accounts = TotaraGraphql(self.settings, lambda: self.secret, plugin=self.client)
        self.cursor = ""
        self.restarted = False
        self.relisted_days: set[date | None] = set()

    async def record(self, day: date, certification: str = "FIRE", idnumber: str = LEARNER) -> str:
        (result,) = await self.driver.record_completion([Certification(idnumber, certification, str(day), "")])
        return result.code or result.status

    async def withdraw(self, day: date, certification: str = "FIRE", idnumber: str = LEARNER) -> str:
        (result,) = await self.driver.withdraw_completion([Certification(idnumber, certification, str(day), "")])
        return result.code or result.status

    async def read_feed(self) -> set[tuple]:
        """Return each change's status, day, origin and replaced day. Pages are small, so that paging is used."""
        items, has_more, self.restarted = [], True, False
        while has_more:
            page = await self.client.request("changes", {"cursor": self.cursor, "prefix": "999-", "limit": 2})
            self.cursor, has_more = page["cursor"], page["more"]
            self.restarted |= page["restarted"]
            items += page["items"]
        self.relisted_days = {_parse(item["completed_at"]) for item in items if item["relisted"]}
        return {
            (item["status"], _parse(item["completed_at"]), item["origin"], _parse(item["replaces"])) for item in items
        }

    async def read_accounts(self) -> dict[str, ListedAccount]:
        """Return the list of requirements by key, after checking it against Totara's own report."""
        yesterday = datetime.now(LONDON) - timedelta(days=1)
        page = await fetch_page(partial(self.client.request, "requirement_list"), 0, yesterday)
        rows = [assignment for account in page.accounts for assignment in account.assignments]
        assert (sum(row.status == "certified" for row in rows), len(rows)) == self.site.count_certified()
        return {account.key: account for account in page.accounts}

    async def list_training(self, *idnumbers: str) -> list:
        return [record async for page in self.driver.list_training("999-", idnumbers) for record in page]

    async def list_days(self) -> dict[date, str]:
        """Return each listed day's origin, or ``removed``."""
        records = await self.list_training()
        return {_parse(item.completed_on): "removed" if item.is_removed else item.origin for item in records}


def _parse(text: str) -> date | None:
    return date.fromisoformat(text[:10]) if text else None


@pytest.fixture
async def rig(tmp_path: Path) -> AsyncIterator[PluginRig]:
    with open_site(tmp_path) as site:
        site.add_certification("FIRE")
        site.add_account(LEARNER)
        rig = PluginRig(site)
        yield rig
        await rig.accounts.close()
