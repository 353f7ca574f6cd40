"""Driver ``totara-graphql``: accounts and job assignments through Totara's external API (17 and later).

Each document has one mutation, because with several, the first failure hides the earlier successes. Documents are sent
in batches and get individual results. The API cannot write organisations or positions.
"""

from collections.abc import AsyncIterator, Callable, Sequence
from typing import Final

import httpx2

from shared.lms.account_settings import LinkSettings
from shared.lms.linking_port import AccountLink
from shared.lms.products.totara.client import TotaraClient
from shared.lms.products.totara.graphql import checks
from shared.lms.products.totara.graphql.index import AccountCache
from shared.lms.products.totara.graphql.jobs import JobAssignmentWriter
from shared.lms.products.totara.graphql.plugin_index import PluginAccountCache
from shared.lms.products.totara.graphql.writes import NO_ACCOUNT, AccountWriter
from shared.lms.products.totara.health import CAPABILITY_MISSING, describe_problems
from shared.lms.products.totara.plugin_accounts import PROTECTED_USER_IDS, PluginAccountOperations
from shared.lms.products.totara.plugin_client import GraphqlPluginClient, PluginClient
from shared.lms.products.totara.rules import NOT_BY_THIS_DRIVER, validate_text
from shared.lms.products.totara.settings import TotaraSiteSettings
from shared.lms.writer_port import (
    Account,
    AccountSearchCriteria,
    Candidate,
    Finding,
    HierarchyItem,
    JobAssignment,
    OperationResult,
    PluginDescription,
)

COMMIT_DELAY_SECONDS: Final = 60.0
"""How long after a call times out the site may still complete it."""

NO_LINKS: Final = LinkSettings()


class TotaraGraphql(PluginAccountOperations):
    """Implements ``Accounts`` and ``Jobs``. ``secret`` reads the API client's secret whenever a token is needed.

    ``plugin`` is ESR Bridge's plugin, if installed, which allows exact account lookups. ``link`` configures how people
    are matched to accounts.
    """

    commit_delay_seconds: float

    def __init__(
        self,
        settings: TotaraSiteSettings,
        secret: Callable[[], str],
        *,
        transport: httpx2.AsyncBaseTransport | None = None,
        plugin: PluginClient | None = None,
        link: LinkSettings = NO_LINKS,
    ) -> None:
        self.commit_delay_seconds = settings.timeout_seconds + COMMIT_DELAY_SECONDS
        if isinstance(plugin, GraphqlPluginClient):
            self._call = plugin.api  # so that one token serves both
        else:
            self._call = TotaraClient(settings, secret, transport)
        zone = settings.time_zone
        super().__init__(plugin, zone, uses_hr_import=False)
        self._index = AccountCache(self._call, zone) if plugin is None else PluginAccountCache(plugin, link, zone)
        find_linked = self._index.find_linked_accounts if isinstance(self._index, PluginAccountCache) else None
        self._jobs = JobAssignmentWriter(self._call, zone, find_linked)
        self._writes = AccountWriter(self._call, self._index)
        self._by_email = link.by == "email" and plugin is None

    async def check(self) -> list[Finding]:
        """Check that the API client works and that the site stores what is sent."""
        return await checks.check_site(self._call, by_email=self._by_email)

    async def close(self) -> None:
        """Close the connection pool."""
        await self._call.close()
        if self._plugin is not None:
            await self._plugin.close()

    async def ensure_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Create or update accounts. With the plugin they are linked, so that their idnumbers may change."""
        results = await self._writes.put(accounts, create=True)
        saved = zip(accounts, results, strict=True)
        links = [AccountLink(account.idnumber, result.lms_id) for account, result in saved if result.lms_id]
        if links and await self.can_link():
            await self.link_accounts(links)
        return results

    async def update_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Update existing accounts."""
        return await self._writes.put(accounts, create=False)

    async def suspend(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Suspend accounts, which ends their sessions."""
        return await self._writes.set_suspended(idnumbers, suspended=True)

    async def reactivate(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Reactivate accounts."""
        return await self._writes.set_suspended(idnumbers, suspended=False)

    async def find_account(self, idnumber: str) -> Candidate | None:
        """Fetch an account's current state from the site."""
        return await self._index.refresh_account(idnumber)

    async def find_candidates(self, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        """Return, for each person, the accounts that match any of their search criteria."""
        matches = await self._index.find_candidates(sought)
        return [
            [candidate for candidate in accounts if candidate.lms_id not in PROTECTED_USER_IDS] for accounts in matches
        ]

    def list_accounts(self, prefix: str) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of a trust's accounts. Without the plugin, ``auth`` is empty, and usually ``email`` too."""
        return self._index.list_accounts(prefix)

    async def list_site_accounts(self) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of all accounts. Without the plugin, the API lists them with fewer details."""
        if isinstance(self._index, AccountCache):
            yield [account for account in await self._index.reload() if account.lms_id not in PROTECTED_USER_IDS]
            return
        async for page in super().list_site_accounts():
            yield page

    async def adopt(self, lms_id: str, idnumber: str, *, instead_of: str = "") -> OperationResult:
        """Set an account's idnumber, replacing any existing value."""
        del instead_of
        if validate_text(idnumber, 255, required=True):
            return OperationResult("rejected", "idnumber-invalid")
        if lms_id in PROTECTED_USER_IDS:
            return OperationResult("rejected", "protected-account")
        if not lms_id.isdigit():
            return NO_ACCOUNT
        return await self._writes.set_idnumber(lms_id, idnumber)

    async def put_hierarchy(self, items: Sequence[HierarchyItem]) -> list[OperationResult]:
        """Reject all items, because the API cannot write hierarchies."""
        return [OperationResult("rejected", NOT_BY_THIS_DRIVER)] * len(items)

    async def put_job_assignment(self, jobs: Sequence[JobAssignment]) -> list[OperationResult]:
        """Create or update job assignments."""
        return await self._jobs.put(jobs)

    async def remove_job_assignment(self, jobs: Sequence[JobAssignment]) -> list[OperationResult]:
        """Remove job assignments."""
        return await self._jobs.remove(jobs)


class TotaraWithoutPlugin(TotaraGraphql):
    """The driver for a site without the plugin, where only the fields that the API hides show a missing capability."""

    async def describe_plugin(self) -> PluginDescription:
        """Report the capabilities without which writes cannot be verified."""
        missing = await checks.find_missing_capabilities(self._call)
        return PluginDescription("not used", problems=describe_problems((CAPABILITY_MISSING, name) for name in missing))
