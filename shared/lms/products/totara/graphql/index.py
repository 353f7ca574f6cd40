"""A cache of a site's accounts, because Totara's API can only list users page by page.

Pages are ordered by id. Ordering by modification time loses users who share a timestamp across a page boundary. Because
ids increase, new users are on the last page and known users stay on their page.
"""

import time
from bisect import bisect_right
from collections.abc import AsyncIterator, Callable, Collection, Mapping, Sequence
from typing import Any, Final
from zoneinfo import ZoneInfo

from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.totara.client import TotaraClient
from shared.lms.products.totara.graphql.match import match_accounts
from shared.lms.products.totara.health import VIEW_HIDDEN_FIELDS, VIEW_NAMES
from shared.lms.products.totara.responses import TOO_COMPLEX, format_selection, has_missing_fields
from shared.lms.products.totara.users import read_user
from shared.lms.writer_port import AccountSearchCriteria, Candidate, ListingUnsupportedError

PAGE_SIZE: Final = 100
MIN_PAGE_SIZE: Final = 5

STALE_SECONDS: Final = 3600.0
"""The age at which the cache is reloaded before a search."""

USER: Final[Mapping[str, Any]] = {
    "id": {}, "idnumber": {}, "username": {}, "firstname": {}, "lastname": {}, "middlename": {}, "email": {},
    "suspended": {}, "custom_fields": {"shortname": {}, "data": {}, "data_type": {}},
}  # fmt: skip

PAGE_OF_USERS: Final = {"items": USER, "total": {}, "next_cursor": {}}

QUERY: Final = (
    f"query($query: core_user_users_query) {{ core_user_users(query: $query) {{ {format_selection(PAGE_OF_USERS)} }} }}"
)


class AccountCache:
    """The cached accounts of a site. An interrupted scan resumes where it stopped."""

    def __init__(self, call: TotaraClient, zone: str, clock: Callable[[], float] = time.monotonic) -> None:
        self._call = call
        self._zone = ZoneInfo(zone)
        self._clock = clock
        self._limit = PAGE_SIZE
        self._users: dict[str, Candidate] = {}
        self._ids: dict[str, str] = {}
        self._hidden_by: dict[str, Sequence[str]] = {}
        self._cursors: list[str] = [""]
        self._last_ids: list[int] = []
        self._loaded_at: float | None = None

    def get(self, idnumber: str) -> Candidate | None:
        """Return the cached account with this idnumber, which is case-sensitive."""
        return self._users.get(self._ids.get(idnumber, ""))

    def cache_user(self, user: Mapping[str, Any]) -> Candidate:
        """Cache a user from an API response."""
        candidate = read_user(user, user["custom_fields"], self._zone)
        self._drop(candidate.lms_id)
        self._users[candidate.lms_id] = candidate
        self._hidden_by[candidate.lms_id] = list_missing_capabilities(user)
        if candidate.idnumber:
            self._ids[candidate.idnumber] = candidate.lms_id
        return candidate

    def is_email_taken(self, email: str, idnumber: str) -> bool:
        """Return whether another cached account has this e-mail address, ignoring case.

        Most sites hide e-mail addresses, so this can miss a conflict.
        """
        address = email.lower()
        return any(item.email.lower() == address and item.idnumber != idnumber for item in self._users.values())

    async def prefetch(
        self, idnumbers: Collection[str], emails: Collection[str] = (), *, doubtful: Collection[str]
    ) -> None:
        """Look up accounts that are not cached or whose last outcome is unknown, before sending."""
        del emails  # the cache already has every address that the site shows
        for idnumber in idnumbers:
            if idnumber in doubtful and self.get(idnumber):
                await self.refresh_account(idnumber)
        if any(self.get(idnumber) is None for idnumber in idnumbers):
            await self._read_new()

    async def find_candidates(self, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        """Return each person's matching accounts, from data at most an hour old."""
        await self._load()
        await self._read_new()
        return match_accounts(sought, self._users.values())

    async def list_accounts(self, prefix: str) -> AsyncIterator[Sequence[Candidate]]:
        """Yield a trust's accounts. Raises ListingUnsupportedError if hidden fields would look like changed ones."""
        accounts = [account for account in await self.reload() if account.idnumber.startswith(prefix)]
        if missing := sorted({name for account in accounts for name in self._hidden_by.get(account.lms_id, ())}):
            raise ListingUnsupportedError(f"Totara hides fields from a service account without {', '.join(missing)}.")
        yield accounts

    async def reload(self) -> list[Candidate]:
        """Read the whole site again, so that later writes also see what a restore changed. Return every account."""
        self._clear()
        await self._read_new()
        return list(self._users.values())

    async def _load(self) -> None:
        """Load new users, first discarding the cache if it is more than an hour old."""
        if self._loaded_at is not None and self._clock() - self._loaded_at >= STALE_SECONDS:
            self._clear()
        await self._read_new()

    def _clear(self) -> None:
        self._users, self._ids, self._cursors, self._last_ids = {}, {}, [""], []
        self._loaded_at = None

    async def _read_new(self) -> None:
        """Read the users added since the last scan, or all users the first time."""
        await self._scan()
        if self._loaded_at is None:
            self._loaded_at = self._clock()

    async def refresh_account(self, idnumber: str) -> Candidate | None:
        """Refetch an account and return its current state."""
        known = self.get(idnumber)
        if known is None or self._loaded_at is None:
            await self._read_new()
            return self.get(idnumber)
        page_index = bisect_right(self._last_ids, int(known.lms_id) - 1)
        cursor = self._cursors[min(page_index, len(self._cursors) - 1)]
        self._drop(known.lms_id)
        while True:  # one iteration, unless the page size has been reduced since
            page = await self._fetch_page(cursor)
            for user in page["items"]:
                self.cache_user(user)
            cursor = page["next_cursor"]
            if not cursor or int(page["items"][-1]["id"]) >= int(known.lms_id):
                break
        if self.get(idnumber) is None:  # the site may have been restored, and have the account under another id
            self._clear()
            await self._read_new()
        return self.get(idnumber)

    def _drop(self, lms_id: str) -> None:
        previous = self._users.pop(lms_id, None)
        if previous is not None and self._ids.get(previous.idnumber) == lms_id:
            del self._ids[previous.idnumber]

    async def _scan(self) -> None:
        """Fetch all pages, starting from the last known one. If the count is then wrong, start again from the first."""
        is_resumed = bool(self._users)
        while True:
            page = await self._fetch_page(self._cursors[-1])
            for user in page["items"]:
                self.cache_user(user)
            if not page["next_cursor"]:
                break
            self._last_ids.append(max(int(user["id"]) for user in page["items"]))
            self._cursors.append(page["next_cursor"])
        if is_resumed and len(self._users) != page["total"]:
            self._clear()  # after a restore, ids are used again, so new users may be on any page
            await self._scan()
        elif len(self._users) < page["total"]:
            self._loaded_at, self._cursors, self._last_ids = None, [""], []
            raise LmsUnavailableError("Totara's user list was incomplete and will be read again")

    async def _fetch_page(self, cursor: str) -> Mapping[str, Any]:
        while True:
            query = {
                "pagination": {"limit": self._limit, "cursor": cursor},
                "sort": [{"column": "id", "direction": "ASC"}],
            }
            reply = await self._call.request({"query": QUERY, "variables": {"query": query}})
            if reply.code == TOO_COMPLEX and self._limit > MIN_PAGE_SIZE:
                self._limit = max(MIN_PAGE_SIZE, self._limit // 2)  # many profile fields make a page expensive
                continue
            return extract_user_page(reply.data, reply.code)


def list_missing_capabilities(user: Mapping[str, Any]) -> Sequence[str]:
    """Return the capabilities for lack of which Totara gave null for fields that every account has."""
    needed = (("firstname", VIEW_NAMES), ("suspended", VIEW_HIDDEN_FIELDS))
    return tuple(capability for name, capability in needed if user[name] is None)


def extract_user_page(data: Mapping[str, Any] | None, code: str) -> Mapping[str, Any]:
    """Return a page of users. Raises LmsMisconfiguredError if the site withholds the requested data."""
    if data is None or code:
        if code in ("schema-differs", "refused", "not-found"):
            sentence = "Totara does not let the service account list users. Its role needs moodle/user:viewalldetails"
            raise LmsMisconfiguredError(sentence, "users-hidden")
        raise LmsUnavailableError(f"Totara did not return its user list ({code or 'no data'})")
    page = data.get("core_user_users")
    if not isinstance(page, dict) or has_missing_fields(page, PAGE_OF_USERS):
        raise LmsMisconfiguredError(
            "Totara left out some user fields. Check that the site runs Totara 17 or later", "fields-missing"
        )
    return page
