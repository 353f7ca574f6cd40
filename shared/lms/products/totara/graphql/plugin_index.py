"""Looks up specific accounts, including their e-mail addresses, through ESR Bridge's plugin."""

from collections.abc import AsyncIterator, Collection, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, date, datetime, time
from typing import Any, Final, Literal
from zoneinfo import ZoneInfo

from shared.lms.account_settings import LinkSettings
from shared.lms.products.totara import plugin_listing
from shared.lms.products.totara.graphql.match import match_accounts
from shared.lms.products.totara.plugin_client import MAX_LIGHT_ROWS_PER_CALL, PluginClient
from shared.lms.products.totara.users import read_user
from shared.lms.writer_port import AccountSearchCriteria, Candidate

MAX_PEOPLE_PER_CALL: Final = 100
"""People per request."""


class PluginAccountCache:
    """Caches the accounts that were requested from the plugin. A drop-in replacement for ``AccountCache``."""

    def __init__(self, plugin: PluginClient, link: LinkSettings, zone: str) -> None:
        self._plugin = plugin
        self._link = link
        self._zone = ZoneInfo(zone)
        self._users: dict[str, Candidate] = {}

    def get(self, idnumber: str) -> Candidate | None:
        """Return the cached account with this idnumber, or None."""
        return next((account for account in self._users.values() if account.idnumber == idnumber), None)

    def cache_user(self, user: Mapping[str, Any]) -> Candidate:
        """Cache a user from an API response, which may hide the e-mail address."""
        account = read_user(user, user["custom_fields"], self._zone)
        known = self._users.get(account.lms_id)
        if known is not None and known.own_idnumber is not None:  # the API knows nothing of links
            account = replace(account, idnumber=known.idnumber, own_idnumber=account.idnumber)
        self._users[account.lms_id] = account
        return account

    def is_email_taken(self, email: str, idnumber: str) -> bool:
        """Return whether another account has this e-mail address, ignoring case."""
        address = email.lower()
        return any(
            account.email.lower() == address and account.idnumber != idnumber for account in self._users.values()
        )

    async def prefetch(
        self, idnumbers: Collection[str], emails: Collection[str] = (), *, doubtful: Collection[str]
    ) -> None:
        """Replace the cache with fresh copies of these accounts."""
        del doubtful
        self._users = {}
        keys, addresses = sorted(set(idnumbers)), sorted(set(emails))
        for start in range(0, max(len(keys), len(addresses)), MAX_PEOPLE_PER_CALL):
            part = slice(start, start + MAX_PEOPLE_PER_CALL)
            for account in await self._fetch_accounts({"idnumbers": keys[part], "emails": addresses[part]}):
                self._users[account.lms_id] = account

    async def refresh_account(self, idnumber: str) -> Candidate | None:
        """Refetch an account and return its current state."""
        accounts = await self._fetch_accounts({"idnumbers": [idnumber]})
        self._users = {key: account for key, account in self._users.items() if account.idnumber != idnumber}
        self._users |= {account.lms_id: account for account in accounts}
        return self.get(idnumber)

    async def find_candidates(self, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        """For each person, return the accounts with a matching identifier, e-mail address, number or birth date."""
        results: list[list[Candidate]] = []
        for start in range(0, len(sought), MAX_PEOPLE_PER_CALL):
            batch = sought[start : start + MAX_PEOPLE_PER_CALL]
            results += match_accounts(batch, await self._fetch_accounts(self._build_query(batch)))
        return results

    def list_accounts(self, prefix: str) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of the accounts whose idnumber starts with ``prefix``."""
        return plugin_listing.list_accounts(self._plugin, prefix, self._zone)

    async def find_linked_accounts(self, keys: Collection[str]) -> dict[str, Candidate]:
        """Return those of these accounts that have kept an idnumber of their own, by key."""
        sought = sorted(set(keys) - {""})
        accounts = await self.fetch_accounts_by("idnumbers", sought)
        return {item.idnumber: item for item in accounts if item.idnumber and item.own_idnumber is not None}

    async def fetch_accounts_by(self, name: Literal["ids", "idnumbers"], values: Sequence[str]) -> list[Candidate]:
        """Return the accounts with these user ids or keys, without caching them."""
        accounts: list[Candidate] = []
        for start in range(0, len(values), MAX_LIGHT_ROWS_PER_CALL):
            accounts += await self._fetch_accounts({name: values[start : start + MAX_LIGHT_ROWS_PER_CALL]})
        return accounts

    def _build_query(self, sought: Sequence[AccountSearchCriteria]) -> dict[str, Any]:
        numbers = {person.employee_number for person in sought}
        fields = {
            self._link.ni_number_field: {person.ni_number for person in sought},
            self._link.employee_number_field: numbers,
            self._link.birth_date_field: {_noon_timestamp(person.birth_date) for person in sought if person.birth_date},
        }
        return {
            "ids": _sorted_non_empty({person.lms_id for person in sought}),
            "idnumbers": _sorted_non_empty({person.idnumber for person in sought} | numbers),
            "usernames": _sorted_non_empty({person.username for person in sought} | numbers),
            "emails": _sorted_non_empty({person.email for person in sought}),
            "fields": [
                {"shortname": name, "values": _sorted_non_empty(values)} for name, values in fields.items() if name
            ],
        }

    async def _fetch_accounts(self, params: Mapping[str, Any]) -> list[Candidate]:
        response = await self._plugin.request("accounts", params)
        return [plugin_listing.read_account(account, self._zone) for account in response["items"]]


def _noon_timestamp(day: str) -> str:
    """Return the timestamp of noon UTC on ``day``, which is how date profile fields are stored."""
    return str(int(datetime.combine(date.fromisoformat(day), time(12), UTC).timestamp()))


def _sorted_non_empty(values: set[str]) -> list[str]:
    return sorted(values - {""})
