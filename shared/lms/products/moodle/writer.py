"""Driver ``moodle-rest``: accounts in Moodle (4.3) through its REST web services.

Moodle has no equivalent of job assignments, so this driver takes none. Responses are not trusted on their own: accounts
are looked up before creation, and writes are read back.
"""

import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from typing import Final
from zoneinfo import ZoneInfo

import httpx2

from shared.errors import ConfigurationError
from shared.lms.account_settings import FieldMapping
from shared.lms.contexts import WriterRecords
from shared.lms.products.moodle.accounts import checks, rules
from shared.lms.products.moodle.accounts.adopt import adopt, search_candidates
from shared.lms.products.moodle.accounts.guard import KeyLocks, PendingWrites
from shared.lms.products.moodle.accounts.rows import to_candidate
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.accounts.sync import AccountSynchroniser
from shared.lms.products.moodle.accounts.update import ResultsByIdnumber, rejected
from shared.lms.products.moodle.listing import MoodleListing
from shared.lms.products.moodle.plugin.checks import check_confidential_fields
from shared.lms.products.moodle.plugin.client import SITE_FUNCTION, PluginClient
from shared.lms.products.moodle.plugin_client import MoodlePlugin
from shared.lms.products.moodle.settings import MoodleSiteSettings
from shared.lms.products.moodle.write_calls import MoodleWriter
from shared.lms.web_services.client import MoodleClient
from shared.lms.writer_port import (
    Account,
    AccountSearchCriteria,
    Candidate,
    Finding,
    OperationResult,
)

MIN_COMMIT_DELAY_SECONDS: Final = 60.0
"""The minimum time to allow for a call that is still running at the site after it timed out."""


class MoodleRest:
    """Writes accounts to one Moodle site.

    ``fields`` are the trust's profile fields, used here for their menu options. ``token`` reads the token for each
    call; ``clock`` counts seconds. Every operation raises LmsUnavailableError if the site is unavailable, LmsBusyError
    if it is rate limiting, and LmsMisconfiguredError if an operator must act. Raises ConfigurationError if
    ``settings.time_zone`` is invalid. The listings need ``records``.
    """

    def __init__(
        self,
        settings: MoodleSiteSettings,
        fields: Sequence[FieldMapping],
        token: Callable[[], str],
        *,
        transport: httpx2.AsyncBaseTransport | None = None,
        clock: Callable[[], float] = time.monotonic,
        records: WriterRecords | None = None,
    ) -> None:
        self.commit_delay_seconds = max(MIN_COMMIT_DELAY_SECONDS, 2 * settings.timeout_seconds)
        self._fields = fields
        self._menus = {mapping.to: mapping.options for mapping in fields if mapping.kind == "menu"}
        self._call = MoodleClient(
            settings.url,
            token,
            timeout=settings.timeout_seconds,
            variables=settings.moodle.variables,
            transport=transport,
        )
        self._search = MoodleSearch(self._call, settings.moodle.known_user, _load_zone(settings.time_zone))
        self._writer = MoodleWriter(self._call)
        self._accounts = AccountSynchroniser(
            self._search, self._writer, PendingWrites(self.commit_delay_seconds, clock)
        )
        self._locks = KeyLocks()
        self._plugin = MoodlePlugin(self._call, self._search)
        self._listing = MoodleListing(self._search, records)

    async def check(self) -> list[Finding]:
        """Check that the site is usable and would store what we send."""
        findings = await checks.check_site(self._call, self._search)
        # Moodle's own functions do not say who can see a field.
        if not findings and self._fields and await self._search.has_function(SITE_FUNCTION):
            site = await PluginClient(self._call).fetch_site()
            findings = list(check_confidential_fields(site, self._fields))
        return findings

    async def close(self) -> None:
        """Close connections."""
        await self._call.close()

    async def ensure_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Create or update accounts. Suspended accounts stay suspended."""
        return await self._apply_to_accounts(accounts, self._accounts.ensure)

    async def update_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Update existing accounts. Suspended accounts stay suspended."""
        return await self._apply_to_accounts(accounts, self._accounts.update)

    async def suspend(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Suspend accounts, which immediately ends their sessions."""
        return await self._set_suspended(idnumbers, suspended=True)

    async def reactivate(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Reactivate suspended accounts."""
        return await self._set_suspended(idnumbers, suspended=False)

    async def find_account(self, idnumber: str) -> Candidate | None:
        """Return the Moodle account with this idnumber, or None. If there are several, return the oldest."""
        rows = (await self._search.by_idnumbers([idnumber])).get(idnumber)
        return to_candidate(rows[0]) if rows else None

    async def find_missing_accounts(self, idnumbers: Sequence[str]) -> list[str]:
        """Return the idnumbers that no account has, if the site can check them in bulk."""
        return await self._plugin.find_missing_accounts(idnumbers)

    async def find_deleted_accounts(self, lms_ids: Sequence[str]) -> set[str]:
        """Return the user IDs whose accounts are marked as deleted. Needs the plugin."""
        return await self._plugin.find_deleted_accounts(lms_ids)

    async def find_candidates(self, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        """For each person, return the accounts with a matching idnumber, username, e-mail address or last name.

        The employee number is tried as both an idnumber and a username.
        """
        return await search_candidates(self._search, sought)

    async def adopt(self, lms_id: str, idnumber: str, *, instead_of: str = "") -> OperationResult:
        """Set an account's idnumber, unless it is already in use or the account is linked to someone else."""
        async with self._locks.hold([f"id/{idnumber}"]):
            return await adopt(self._search, self._writer, lms_id, idnumber, instead_of)

    def list_site_accounts(self) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of all accounts except the site's own."""
        return self._listing.list_site_accounts()

    def list_accounts(self, prefix: str) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of the accounts that the bridge has created or linked, as Moodle holds them now."""
        return self._listing.list_accounts(prefix)

    async def _apply_to_accounts(
        self, accounts: Sequence[Account], operation: Callable[[Mapping[str, Account]], Awaitable[ResultsByIdnumber]]
    ) -> list[OperationResult]:
        """Apply an operation to all valid accounts. Repeated idnumbers go into successive batches."""
        normalised = [rules.normalise_account(account) for account in accounts]
        results = [rejected(rules.validate_account(account, self._menus)) for account in normalised]
        valid_indexes = [index for index, result in enumerate(results) if not result.code]
        for batch in _batches_without_duplicates([normalised[index].idnumber for index in valid_indexes]):
            desired = {
                normalised[valid_indexes[position]].idnumber: normalised[valid_indexes[position]] for position in batch
            }
            async with self._locks.hold(key for account in desired.values() for key in _lock_keys(account)):
                batch_results = await operation(desired)
            for position in batch:
                results[valid_indexes[position]] = batch_results[normalised[valid_indexes[position]].idnumber]
        return results

    async def _set_suspended(self, idnumbers: Sequence[str], *, suspended: bool) -> list[OperationResult]:
        unique_idnumbers = sorted(set(idnumbers))
        if not unique_idnumbers:
            return []
        async with self._locks.hold(f"id/{idnumber}" for idnumber in unique_idnumbers):
            results = await self._accounts.suspend(unique_idnumbers, suspended=suspended)
        return [results[idnumber] for idnumber in idnumbers]


def _load_zone(name: str) -> ZoneInfo:
    try:
        return ZoneInfo(name)
    except (KeyError, ValueError, OSError):
        raise ConfigurationError(
            f"lms.time_zone '{name}' is not a valid time zone. Use a name such as Europe/London"
        ) from None


def _lock_keys(account: Account) -> tuple[str, ...]:
    """Return the lock keys that concurrently created accounts must not share."""
    return f"id/{account.idnumber}", f"name/{account.username}", f"mail/{account.email.casefold()}"


def _batches_without_duplicates(keys: Sequence[str]) -> list[list[int]]:
    """Group the keys' indexes, in order, into batches without duplicate keys."""
    batches: list[list[int]] = []
    seen: dict[str, int] = {}
    for position, key in enumerate(keys):
        number = seen[key] = seen.get(key, -1) + 1
        if number == len(batches):
            batches.append([])
        batches[number].append(position)
    return batches
