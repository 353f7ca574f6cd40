"""Looks up specific accounts, including their e-mail addresses, through ESR Bridge's plugin."""

from collections.abc import Collection, Mapping, Sequence
from datetime import UTC, date, datetime, time
from typing import Any, Final
from zoneinfo import ZoneInfo

from shared.lms.account_settings import LinkSettings
from shared.lms.products.totara.graphql.index import read_user
from shared.lms.products.totara.graphql.match import matches
from shared.lms.products.totara.plugin_client import Plugin
from shared.lms.writer_port import Candidate, Sought

AT_ONCE: Final = 100
"""People per request."""


class ExactIndex:
    """Caches the accounts that were requested from the plugin. A drop-in replacement for ``AccountCache``."""

    def __init__(self, plugin: Plugin, link: LinkSettings, zone: str) -> None:
        self._plugin = plugin
        self._link = link
        self._zone = ZoneInfo(zone)
        self._users: dict[str, Candidate] = {}

    def get(self, idnumber: str) -> Candidate | None:
        """Return the account with this idnumber as it was last seen."""
        return next((one for one in self._users.values() if one.idnumber == idnumber), None)

    def note(self, user: Mapping[str, Any]) -> Candidate:
        """Cache a user from an API response, which may hide the e-mail address."""
        shown = read_user(user, user["custom_fields"], self._zone)
        self._users[shown.lms_id] = shown
        return shown

    def email_held(self, email: str, idnumber: str) -> bool:
        """Whether another account has this address, whatever its case."""
        wanted = email.lower()
        return any(one.email.lower() == wanted and one.idnumber != idnumber for one in self._users.values())

    async def know(
        self, idnumbers: Collection[str], emails: Collection[str] = (), *, doubtful: Collection[str]
    ) -> None:
        """Replace the cache with fresh copies of these accounts."""
        del doubtful
        self._users = {}
        keys, addresses = sorted(set(idnumbers)), sorted(set(emails))
        for start in range(0, max(len(keys), len(addresses)), AT_ONCE):
            part = slice(start, start + AT_ONCE)
            for one in await self._ask({"idnumbers": keys[part], "emails": addresses[part]}):
                self._users[one.lms_id] = one

    async def look(self, idnumber: str) -> Candidate | None:
        """Return an account as it is now."""
        found = await self._ask({"idnumbers": [idnumber]})
        self._users = {key: one for key, one in self._users.items() if one.idnumber != idnumber}
        self._users |= {one.lms_id: one for one in found}
        return self.get(idnumber)

    async def near(self, sought: Sequence[Sought]) -> list[list[Candidate]]:
        """Return, for each person, accounts that share a key, an address, a number or a birth date with them."""
        answers: list[list[Candidate]] = []
        for start in range(0, len(sought), AT_ONCE):
            some = sought[start : start + AT_ONCE]
            answers += matches(some, await self._ask(self._keys(some)))
        return answers

    def _keys(self, sought: Sequence[Sought]) -> dict[str, Any]:
        numbers = {one.employee_number for one in sought}
        fields = {
            self._link.ni_number_field: {one.ni_number for one in sought},
            self._link.employee_number_field: numbers,
            self._link.birth_date_field: {_noon(one.birth_date) for one in sought if one.birth_date},
        }
        return {
            "idnumbers": _told({one.idnumber for one in sought} | numbers),
            "usernames": _told({one.username for one in sought} | numbers),
            "emails": _told({one.email for one in sought}),
            "fields": [{"shortname": name, "values": _told(values)} for name, values in fields.items() if name],
        }

    async def _ask(self, given: Mapping[str, Any]) -> list[Candidate]:
        answer = await self._plugin.ask("accounts", given)
        return [read_user(one, one["fields"], self._zone) for one in answer["items"]]


def _noon(day: str) -> str:
    """Return a day as a profile field of kind date stores it."""
    return str(int(datetime.combine(date.fromisoformat(day), time(12), UTC).timestamp()))


def _told(values: set[str]) -> list[str]:
    return sorted(values - {""})
