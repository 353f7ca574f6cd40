"""Driver ``totara-hr-import`` on a site with the plugin, which finds and links the accounts that files cannot."""

from collections.abc import AsyncIterator, Collection, Mapping, Sequence

from shared.common.clock import Clock
from shared.lms.account_settings import LinkSettings
from shared.lms.linking_port import ExistingJob, IdnumberChange
from shared.lms.products.totara.drop_folder import DropFolder
from shared.lms.products.totara.graphql.plugin_index import PluginAccountCache
from shared.lms.products.totara.hr_import.state import ImportState
from shared.lms.products.totara.hr_import.writer import AccountLookup, HrImport
from shared.lms.products.totara.plugin_accounts import PROTECTED_USER_IDS, PluginAccountOperations
from shared.lms.products.totara.plugin_client import PluginClient
from shared.lms.products.totara.settings import TotaraSiteSettings
from shared.lms.writer_port import AccountSearchCriteria, Candidate, OperationResult


class PluginHrImport(HrImport, PluginAccountOperations):
    """Writes files as ``HrImport`` does, naming each linked account by its own idnumber."""

    def __init__(
        self,
        settings: TotaraSiteSettings,
        drop_folder: DropFolder,
        clock: Clock,
        *,
        plugin: PluginClient,
        link: LinkSettings,
        state: ImportState | None = None,
        get_account: AccountLookup | None = None,
    ) -> None:
        HrImport.__init__(self, settings, drop_folder, clock, state=state, get_account=get_account)
        PluginAccountOperations.__init__(self, plugin, settings.time_zone, uses_hr_import=True)
        self._index = PluginAccountCache(plugin, link, settings.time_zone)

    async def close(self) -> None:
        """Close connections."""
        if self._plugin is not None:
            await self._plugin.close()

    async def find_account(self, idnumber: str) -> Candidate | None:
        """Return the account with this key, or None."""
        accounts = await self._index.fetch_accounts_by("idnumbers", [idnumber])
        return next((account for account in accounts if account.idnumber == idnumber), None)

    async def find_candidates(self, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        """Return, for each person, the accounts that match any of their search criteria."""
        matches = await self._index.find_candidates(sought)
        return [[account for account in accounts if account.lms_id not in PROTECTED_USER_IDS] for accounts in matches]

    def list_accounts(self, prefix: str) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of a trust's accounts."""
        return self._index.list_accounts(prefix)

    async def adopt(self, lms_id: str, idnumber: str, *, instead_of: str = "") -> OperationResult:
        """Set an account's idnumber and let HR Import update it."""
        (result,) = await self.set_idnumbers([IdnumberChange(lms_id, idnumber, is_imported=True)])
        return result

    async def set_idnumbers(self, changes: Sequence[IdnumberChange]) -> list[OperationResult]:
        """Set idnumbers. This stamps the accounts with the time, and HR Import skips a row with that same time."""
        try:
            return await super().set_idnumbers(changes)
        finally:
            await self._uploader.reserve_current_second()

    async def _find_linked_accounts(self, keys: Collection[str]) -> Mapping[str, Candidate]:
        return await self._index.find_linked_accounts(keys)

    async def _read_accounts(self, keys: Sequence[str]) -> Sequence[Candidate]:
        return await self._index.fetch_accounts_by("idnumbers", keys)

    async def _read_jobs(self, keys: Sequence[str]) -> Sequence[ExistingJob]:
        return await self.list_jobs(keys)
